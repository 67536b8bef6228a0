// A converted file gives `isthmus form` the application's own values, or says which ones it has left out.
import { atom, type Term, tuple } from "@isthmus/etf";
import { expect, it } from "vitest";
import { convert } from "../../src/convert/convert.ts";
import { checkForm, converted } from "./support.ts";

const keywords = (entries: Record<string, Term>) =>
  Object.entries(entries).map(([key, value]) => tuple(atom(key), value));

function fromNode(secret: Term): Promise<string> {
  const shop = keywords({ strategy: atom("Elixir.Cluster.Strategy.Gossip"), config: keywords({ secret }) });
  const options = keywords({ topologies: keywords({ shop }) });
  return convert({ options, notes: [], others: [], version: "3.5.0", isFinal: true }, "shop@host");
}

it.each(["k3y$${Zq7", "k3y${Zq7", "k3y${HOME}7", "k3y#{Zq}7", "grüße"])(
  "keeps the secret %s of a running node",
  async (secret) => {
    const { topologies } = await checkForm(await fromNode(Buffer.from(secret)), { HOME: "/home" });
    expect(topologies["shop"]!.config).toMatchObject({ secret });
  },
);

it.each([
  [Buffer.from([0x6b, 0xff, 0x80]), "secret has bytes that are not UTF-8"],
  [tuple(atom("system"), Buffer.from("KEY"), Buffer.from("a}b")), "compute secret"],
])("says that it has left out a secret that it cannot write", async (secret, why) => {
  const yaml = await fromNode(secret);
  expect(yaml).toMatch(new RegExp(`# Not converted: .*${why}`));
  expect(yaml).not.toMatch(/^ *secret:/m);
});

it("keeps a source's secrets, a default of nil, and a list in one variable", async () => {
  const { yaml } = await converted({
    "lib/application.ex": String.raw`defmodule Shop.Application do
  use Application
  def start(_, _) do
    topologies = [
      hash: [strategy: Cluster.Strategy.Gossip, config: [secret: "k3y\#{Zq}7"]],
      dollars: [strategy: Cluster.Strategy.Gossip, config: [secret: "k3y$" <> "$" <> "{Zq7"]],
      unset: [strategy: Cluster.Strategy.Gossip, config: [secret: {:system, "KEY", nil}]]
    ]
    query = String.split(System.fetch_env!("QUERY"), ",")
    Supervisor.start_link([{Cluster.Supervisor, [topologies]}, {DNSCluster, query: query}], strategy: :one_for_one)
  end
end`,
  });
  const QUERY = "a.internal,b.internal";
  await expect(checkForm(yaml, { QUERY })).rejects.toThrow("needs the environment variable KEY");
  expect((await checkForm(yaml, { QUERY, KEY: "hush" })).topologies).toMatchObject({
    hash: { config: { secret: "k3y#{Zq}7" } },
    dollars: { config: { secret: "k3y$${Zq7" } },
    unset: { config: { secret: "hush" } },
    dns_cluster: { config: { query: QUERY } },
  });
});
