// Keeps the templates and the manual's path in step with the starter example.
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { parse } from "yaml";
import { root } from "../support/pages.ts";
import { blocksOf, blockWith, PATH_PAGES, pathPage } from "../support/path-pages.ts";

const read = (path: string): string => readFileSync(join(root, path), "utf8");
const starter = parse(read("examples/starter/isthmus.yaml"));

/** The files below a folder that let something cross between clusters. */
function bridgeFiles(folder: string): string[] {
  const paths = execFileSync("git", ["ls-files", `${folder}/*.yaml`], { cwd: root, encoding: "utf8" });
  return paths
    .trim()
    .split("\n")
    .filter((path) => /^(routes|groups|mirrors|pairs|policy):/m.test(read(path)));
}

/** Where a bridge finds its nodes and cookies depends on the platform. What it lets through does not. */
const PLATFORM_KEYS = ["node", "cookie", "discovery", "listen", "epmd", "site"];
/** Calls fail while a single bridge drains, so it keeps the short default. */
const SINGLE = { shutdown: undefined, watch_config: true };
/** A bridge with a standby cannot be in a pool. */
const STANDBY = { ...SINGLE, pool: undefined, high_availability: expect.anything() };
const { from, to, function: exported, structs } = starter.routes[0];
/** The only other differences between each template and the starter file. */
const DIFFERENCES: Record<string, object> = {
  "deploy/kubernetes/one-bridge/isthmus.yaml": SINGLE,
  "deploy/kubernetes/pool/isthmus.yaml": { watch_config: true },
  "deploy/kubernetes/with-standby/isthmus.yaml": STANDBY,
  "deploy/kubernetes/two-sites/south/isthmus.yaml": { ...STANDBY, trunk: expect.anything() },
  "deploy/kubernetes/two-sites/north/isthmus.yaml": {
    ...STANDBY,
    trunk: expect.anything(),
    routes: [{ from, to, function: exported, structs }],
  },
  "deploy/systemd/isthmus.yaml": SINGLE,
};

function expectStarter(text: string, differences: object = {}): void {
  const config = parse(text);
  const clusters = { shop: expect.anything(), billing: expect.anything() };
  expect(config).toEqual({ ...starter, clusters, admin: expect.anything(), ...differences });

  for (const cluster of Object.values<Record<string, unknown>>(config.clusters)) {
    expect(PLATFORM_KEYS).toEqual(expect.arrayContaining(Object.keys(cluster)));
    if (typeof cluster["cookie"] === "string") expect(cluster["cookie"]).toMatch(/^\$\{\w+\}$/);
  }
}

it("the starter file has what we recommend", () => {
  const route = { function: expect.any(Array), ready: "Billing.Ready", balance: "least_busy" };
  expect(starter).toMatchObject({ pool: {}, admin: {}, routes: [route] });
});

it.each(bridgeFiles("deploy"))("%s differs from it only where its platform needs that", (path) => {
  expectStarter(read(path), DIFFERENCES[path]);
});

it("the path prints the starter file and its templates", () => {
  expect(blockWith("first-call", "# isthmus.yaml")).toBe(
    `# isthmus.yaml\n${read("examples/starter/isthmus.yaml")}`,
  );
  expect(read("deploy/systemd/pool.yaml")).toBe(read("examples/starter/isthmus.yaml"));

  const forHelm = blockWith("deploy", "strategy: kubernetes");
  expectStarter(forHelm);
  expect(parse(forHelm).clusters).toEqual(parse(read("deploy/kubernetes/pool/isthmus.yaml")).clusters);
});

it("twelve functions need at most 40 lines", () => {
  for (const text of [read("examples/starter/isthmus.yaml"), blockWith("deploy", "strategy: kubernetes")])
    expect(text.trimEnd().split("\n").length - exported.length + 12).toBeLessThanOrEqual(40);
});

it("the demo differs only in its routes", () => {
  const route = { function: expect.any(String), ready: expect.any(String), balance: "least_busy" };
  const routes = [expect.objectContaining(route), expect.objectContaining({ name: "orders" })];
  expectStarter(read("examples/two-clusters/isthmus.yaml"), { routes, shutdown: undefined });
});

it("the path quotes the example's code unchanged", () => {
  const unindented = (text: string): string => text.replace(/^ +/gm, "");
  const quotes = [...PATH_PAGES.flatMap((page) => blocksOf(page, "elixir")), blockWith("deploy", "vm.args")];

  // The example calls in one direction only. test/beam/rollouts.test.ts runs this block.
  const mutual = blockWith("export-an-api", "Shop.Api");

  for (const quote of quotes.filter((block) => block !== mutual)) {
    const [, path, code] = /^# (\S+)\n(.*)/s.exec(quote) ?? expect.unreachable(`It names no file: ${quote}`);
    expect(unindented(read(`examples/starter/${path}`))).toContain(unindented(code!));
  }
});

it.each(PATH_PAGES)("%s.md needs none of the advanced terms", (page) => {
  // Quoted output, quoted terms and the targets of links do not count.
  const prose = pathPage(page).replace(/^```text\n.*?^```|`\{:.*?`|\]\(.*?\)/gms, "");
  expect(prose.match(/\b(signal|rule|proxy pid|mirror|trunk|lease|seat|lane)s?\b/gi)).toBeNull();
});
