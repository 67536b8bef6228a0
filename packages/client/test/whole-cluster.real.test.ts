// The promise: a subscriber that names one node gets the whole cluster's events, or a gap.
import { fileURLToPath } from "node:url";
import { epmdResolver } from "@isthmus/epmd-client";
import { silentLogger } from "@isthmus/wire/internal";
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { ElixirNodes } from "../../../test/support/elixir-node.ts";
import { atom, type Client, type ConnectOptions, type NodeResolver } from "../src/index.ts";

const NAMES = ["shop1@127.0.0.1", "shop2@127.0.0.1", "shop3@127.0.0.1"];
const [FIRST, SECOND, THIRD] = NAMES;
let nodes: ElixirNodes;
let judges: Client[];
const elixir = (at: number, source: string) =>
  judges[at].call("Judge", "run", [source], { timeoutMs: 50_000 });
const broadcast = (at: number, event: string, topic = "orders") =>
  elixir(at, `Phoenix.PubSub.broadcast(Shop.PubSub, "${topic}", ${event})`);
const isConnected = (at: number, client: Client) =>
  elixir(at, `:"${client.node.name}" in Node.list(:hidden)`);
const join = (at: number) => `Node.connect(:"${FIRST}")
  Stream.repeatedly(fn -> :rpc.call(:"${FIRST}", :pg, :get_members, [Phoenix.PubSub, Shop.PubSub.Adapter]) end)
  |> Enum.find(fn members -> Enum.any?(members, &(node(&1) == :"${NAMES[at]}")) end)`;

beforeAll(async () => {
  nodes = await ElixirNodes.start();
  const script = fileURLToPath(new URL("elixir/workers.exs", import.meta.url));
  // Otherwise `global` would break up the cluster when the third node leaves.
  const flags = ["--erl", "-connect_all false"];
  await Promise.all(NAMES.map((name) => nodes.node(name, script, "biscuit", flags)));
  judges = await Promise.all(NAMES.map((name) => nodes.connect(name)));
  await elixir(1, join(1));
});
afterAll(async () => {
  for (const judge of judges ?? []) await judge.close();
  await nodes?.stop();
});

async function subscribe(options: ConnectOptions = {}) {
  const warn = vi.fn();
  const client = await nodes.connect(FIRST, { logger: { ...silentLogger, warn }, ...options });
  onTestFinished(() => client.close());

  const seen: unknown[] = [];
  const events = client.subscribe("Shop.PubSub", "orders", { onGap: ({ node }) => seen.push(`gap ${node}`) });
  await events.ready();
  void (async () => {
    for await (const event of events) seen.push(event);
  })();
  return { client, events, seen, warn };
}

it("gets another node's events over a connection that carries nothing else", async () => {
  const { client, events, seen, warn } = await subscribe({ balance: "round-robin" });
  await broadcast(1, "2");
  await expect.poll(() => seen).toEqual([2]);

  await client.serve("Mailer", { ping: () => 1 });
  for (let i = 0; i < 3; i++) expect(await client.call("erlang", "node", [])).toBe(FIRST);
  expect(await elixir(0, "length(Worker.members(Mailer))")).toBe("1");
  expect(await elixir(1, "Worker.members(Mailer)")).toBe("[]");
  expect(client.status().nodes).toHaveLength(1);

  events.close();
  await expect.poll(() => isConnected(1, client)).toBe("false");
  await expect.poll(() => elixir(0, "Burst.interpreted()")).toBe("[]");
  expect(seen).toEqual([2]);
  expect(warn).not.toHaveBeenCalled();
});

it("keeps such a connection if the program has called a process there", async () => {
  const { client, events, seen } = await subscribe();
  await elixir(
    1,
    `Phoenix.PubSub.broadcast(Shop.PubSub, "orders", spawn(fn -> receive do: (:stop -> :ok) end))`,
  );
  await expect.poll(() => seen).toHaveLength(1);

  const down = client.server(seen[0] as never).down();
  events.close();
  await client.call("erlang", "node", []);
  client.node.send(seen[0] as never, atom("stop"));
  expect(await down).toBe("normal");
});

it("returns to a node that has dropped it, with a gap", async () => {
  const { client, seen } = await subscribe();
  await elixir(
    1,
    `Node.disconnect(:"${client.node.name}"); Phoenix.PubSub.broadcast(Shop.PubSub, "orders", 1)`,
  );
  await expect.poll(() => seen).toEqual([`gap ${SECOND}`]);

  await broadcast(1, "2");
  await expect.poll(() => seen).toEqual([`gap ${SECOND}`, 2]);
});

it("follows a node that joins, and reports a gap for one that is gone before it can be reached", async () => {
  const byEpmd = epmdResolver({ port: nodes.epmd.port });
  let isThirdOpen = false;
  const resolver: NodeResolver = (name, options) =>
    name.full !== THIRD || isThirdOpen ? byEpmd(name, options) : Promise.reject(new Error("No route."));
  const { seen } = await subscribe({ resolver });
  const leave = `Node.disconnect(:"${FIRST}")`;
  onTestFinished(async () => void (await elixir(2, leave)));

  await elixir(2, `${join(2)}; Phoenix.PubSub.broadcast(Shop.PubSub, "orders", 1); ${leave}`);
  await expect.poll(() => seen).toContain(`gap ${THIRD}`);

  isThirdOpen = true;
  seen.length = 0;
  await elixir(2, join(2));
  await expect.poll(() => seen).toContain(`gap ${THIRD}`);
  await broadcast(2, "3");
  await expect.poll(() => seen.at(-1)).toBe(3);
});

it("goes on without a node that it cannot reach, with gaps and one warning", async () => {
  const byEpmd = epmdResolver({ port: nodes.epmd.port });
  // As with a tunnel, every name leads to the first node. That must not cost us our connection to it.
  const resolver: NodeResolver = (name, options) => byEpmd({ ...name, name: "shop1" }, options);
  const { client, seen, warn } = await subscribe({ resolver });

  await expect.poll(() => seen).toEqual([`gap ${SECOND}`, `gap ${SECOND}`]);
  await broadcast(0, "1");
  await expect.poll(() => seen).toContain(1);
  expect(client.status().lostConnections).toBe(0);
  expect(warn.mock.calls).toEqual([
    [
      { node: SECOND, pubSub: "Shop.PubSub", reason: expect.stringContaining('"relay"') },
      "cannot get a node's events",
    ],
  ]);
});

it.each(["pg", "relay"] as const)("with %s, an event that cannot be read is a gap", async (subscriptions) => {
  const limits = { processes: { terms: { maxElements: 5000 } } };
  const { client, seen, warn } = await subscribe({ subscriptions, ...limits });
  await broadcast(0, "Enum.reduce(1..300, 0, fn _, inner -> [inner] end)");
  await broadcast(0, "1");
  await expect.poll(() => seen).toEqual([`gap ${client.node.name}`, 1]);

  // This event is larger than a relay's window.
  await broadcast(0, "Enum.to_list(1..200_000)", "others");
  await broadcast(0, "Enum.to_list(1..200_000)");
  await broadcast(0, "2");
  await expect.poll(() => seen.slice(2)).toEqual([`gap ${FIRST}`, 2]);
  expect(warn.mock.calls.map(([, message]) => message)).toEqual(
    expect.arrayContaining(["event skipped", "message refused"]),
  );
});
