// `isthmus convert` must not let a project access files or use unbounded memory, and must not omit anything
// silently.
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { parse } from "yaml";
import { evaluate } from "../../src/convert/settings.ts";
import { converted } from "./support.ts";

function emptyFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "isthmus-convert-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

const application = (name: string, children: string) => `defmodule ${name} do
  use Application
  def start(_, _), do: Supervisor.start_link(${children}, [])
end`;
const topology = (name: string) =>
  `[${name}: [strategy: Cluster.Strategy.Epmd, config: [hosts: [:${name}@h]]]]`;

it("runs no protocol on a struct that the project has built, however it was built", async () => {
  const folder = emptyFolder();
  const { topologies } = await converted(`
fields = [__struct__: File.Stream, path: "${folder}/made", modes: [], line_or_bytes: :line, raw: true, node: :nonode@nohost]
collected = for field <- fields, into: %{}, do: field
config :libcluster, topologies: [a: [strategy: Shop.Strategy, config: [
  a: (for text <- ["x"], into: collected, do: text),
  b: Enum.into(["x"], Map.new(fields)),
  c: Enum.into(["x"], Map.merge(%{}, collected)),
  d: (for line <- Map.put(collected, :path, __DIR__ <> "/runtime.exs"), do: {line})]]]`);
  expect(topologies.match(/only the running application/g)).toHaveLength(4);
  expect(topologies).not.toContain("fields =");
  expect(readdirSync(folder)).toEqual([]);
});

it("stops at its memory limit", async () => {
  const elixir = 'config :libcluster, topologies: [a: [strategy: String.duplicate("x", 2_000_000_000)]]';
  await expect(converted(elixir)).rejects.toMatchObject({
    code: "ELIXIR_FAILED",
    message: expect.stringContaining("1 GiB"),
  });
});

it("reports a folder that is not a Mix project", async () => {
  await expect(evaluate(emptyFolder(), [])).rejects.toThrow("has no mix.exs");
});

describe("in an umbrella", () => {
  const child = (app: string, module: string, deps = "") => ({
    [`apps/${app}/mix.exs`]: `[config_path: "../../config/config.exs", deps: [${deps}]]`,
    [`apps/${app}/lib/app.ex`]: application(
      module,
      `[{Cluster.Supervisor, [Application.get_env(:${app}, :topologies)]}]`,
    ),
  });
  const files = {
    ...child("shop", "Shop", "{:core, in_umbrella: true}"),
    ...child("core", "Core"),
    ...child("billing", "Billing"),
    "config/config.exs": ["shop", "core", "billing"]
      .map((app) => `config :${app}, topologies: ${topology(app)}`)
      .join("\n"),
  };

  it("an application gets the topologies of its dependencies, but not those of its siblings", async () => {
    const { topologies, notes } = await converted(files);
    expect(Object.keys(parse(topologies)).sort()).toEqual(["core", "shop"]);
    expect(topologies).not.toContain("billing");
    expect(notes).toContain("other applications are left out: billing.");
  });

  it("the root gets all topologies, and a comment that names their applications", async () => {
    const { topologies, notes } = await converted({ "mix.exs": '[apps_path: "apps"]', ...files });
    expect(Object.keys(parse(topologies))).toHaveLength(3);
    expect(notes).toContain("come from Billing and Core and Shop");
  });
});

it("shows what a dependency may start beside dns_cluster, and keeps the project's record types", async () => {
  const { topologies, notes } = await converted({
    "mix.exs": "",
    "lib/shop.ex": application(
      "Shop",
      '[{DNSCluster, query: "shop.internal", resource_types: [:srv]}, Platform.child()]',
    ),
    "config/config.exs": `import Config\nconfig :libcluster, topologies: ${topology("lan")}`,
  });
  expect(parse(topologies)).toEqual({
    dns_cluster: { strategy: "dns-cluster", config: { query: "shop.internal", resource_types: ["srv"] } },
  });
  expect(topologies).toMatch(
    /# When a dependency .* starts this topology from config\/config.exs:2.*- lan@h/s,
  );
  expect(notes).toContain("lib/shop.ex:3: Platform.child() could not be evaluated");
});

it("does not claim that code which it cannot follow starts no topologies", async () => {
  const children = `if(System.get_env("OTHER"), do: Platform.children(), else: [{Cluster.Supervisor, [${topology("lan")}]}])`;
  const files = { "mix.exs": "", "lib/shop.ex": application("Shop", children) };
  await expect(converted(files, ["OTHER=1"])).rejects.toThrow(
    "lib/shop.ex:3: Platform.children() could not be evaluated",
  );
});
