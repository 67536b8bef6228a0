import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { inspect } from "node:util";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import type { HiddenNode } from "../../packages/core/src/index.ts";
import { type Consul, startConsul } from "../support/consul.ts";
import { ElixirNodes } from "../support/elixir-node.ts";
import { freePort } from "../support/epmd.ts";
import { type Nats, startNats } from "../support/nats.ts";
import { pagesIn } from "../support/pages.ts";

/** Nodes of programs that do not close them. */
const started = vi.hoisted((): HiddenNode[] => []);
vi.mock("@isthmus/core", async (original) => {
  const core = await original<typeof import("../../packages/core/src/index.ts")>();
  const startNode: typeof core.startNode = async (options) => {
    const node = await core.startNode(options);
    started.push(node);
    return node;
  };
  return { ...core, startNode };
});

const root = fileURLToPath(new URL("../..", import.meta.url));

/** A page whose programs run here, one after the other. */
interface Scene {
  /** The heading of the only section to run, if the rest of the page has tests of its own. */
  readonly section?: string;
  /** What the page leaves to its reader. */
  readonly before?: string;
  /** Other texts for what is not here. */
  readonly instead?: () => Promise<Record<string, string>>;
  /** What the programs print. */
  readonly printed?: readonly string[];
}

const example = async () => ({ "isthmus.yaml": `${root}examples/groups/isthmus.yaml` });

const SCENES: Readonly<Record<string, Scene>> = {
  "packages/core/README.md": { section: "Process groups: `pg`", printed: ['{hello, <<"all">>}'] },
  "packages/etf/README.md": { printed: ["{ok, [1, 1180591620717411303424, "] },
  "packages/isthmus/README.md": { instead: example },
  "docs/guides/lease.md": {
    before: `const [url, token, stop] = [process.env.CONSUL_URL, process.env.CONSUL_TOKEN, () => undefined];
const start = () => console.log("started");`,
    instead: async () => ({
      "token })": "token, ttlMs: 30_000 })",
      "start();": "start();\nawait lease.release();",
    }),
    printed: ["started"],
  },
  // This node lacks the function, so the server must answer with a permanent failure.
  "docs/guides/context.md": {
    instead: async () => ({
      'process.env.BRIDGES.split(",")': '["shop1@127.0.0.1"]',
      "process.env.WEB_COOKIE": '"biscuit"',
      "createServer((": "const server = createServer((",
      "process.env.PORT);": `0, "127.0.0.1");
await new Promise((resolve) => server.once("listening", resolve));
console.log((await fetch("http://127.0.0.1:" + server.address().port)).status);
server.close().closeAllConnections();
await billing.close();`,
    }),
    printed: ["500"],
  },
  "docs/nodejs/types.md": {
    instead: async () => ({ "process.env.SHOP_COOKIE": '"biscuit"' }),
  },
  "packages/trunk/README.md": {
    before: `const [secret, token] = ["sixteen bytes or more", "t"];`,
    instead: async () => ({
      "8443": String(await freePort()),
      "wss://south.example": "ws://127.0.0.1",
      ", tls: { cert, key }": "",
      '"tls://nats.example:4222"': "process.env.NATS_URL",
      "viaNats, onSession": 'viaNats, onSession: () => console.log("over NATS")',
    }),
    printed: ["hello", "over NATS"],
  },
  "packages/wire/README.md": { printed: ["NODE_NAME_INVALID"] },
};

/**
 * Pages whose programs have tests of their own, and parts of programs: what a function takes, for instance.
 */
const ELSEWHERE =
  /^README|^docs\/(guides\/(discovery|streams|tracing)|path\/install|nodejs\/)|^packages\/(client\/|(bridge|core|dist-handshake|epmd-client|strategies)\/README)/;

let nodes: ElixirNodes;
let consul: Consul;
let nats: Nats;
beforeAll(async () => {
  nodes = await ElixirNodes.start();
  await nodes.node("shop1@127.0.0.1", `${root}packages/client/test/elixir/shop.exs`);
  [consul, nats] = await Promise.all([startConsul(), startNats({ token: "t" })]);
  vi.stubEnv("ERL_EPMD_PORT", String(nodes.epmd.port));
  vi.stubEnv("COOKIE", "biscuit");
  vi.stubEnv("CONSUL_URL", consul.url);
  vi.stubEnv("CONSUL_TOKEN", consul.token);
  vi.stubEnv("NATS_URL", nats.url);
  vi.stubEnv("SHOP_COOKIE", "a");
  vi.stubEnv("BILLING_COOKIE", "b");
});
afterAll(async () => {
  vi.unstubAllEnvs();
  await consul?.stop();
  await nats?.stop();
  await nodes?.stop();
});

function programsOf(page: string, section?: string): string[] {
  const whole = readFileSync(root + page, "utf8");
  const text = section === undefined ? whole : whole.split(`\n## ${section}\n`)[1]!.split("\n## ")[0]!;
  return Array.from(text.matchAll(/```(?:js|ts|typescript)\n([\s\S]*?)```/g), ([, program]) => program!);
}

/** The programs of a page as one: each sees the names of those before it. */
function joined(programs: readonly string[]): string {
  const scopes = programs.map((program) =>
    program
      .replaceAll(/^import type .*\n/gm, "")
      .replaceAll(/^import (\{.*\}) from (".*");$/gm, (_, names: string, from: string) => {
        return `const ${names.replaceAll(/,? type \w+/g, "").replaceAll(" as ", ": ")} = await import(${from});`;
      })
      // such a loop ends when its node is closed
      .replaceAll(/^for await .*;$/gm, "void (async () => { $& })();"),
  );
  return `${scopes.join("{\n")}${"}".repeat(scopes.length - 1)}\nexport {};\n`;
}

it.each(Object.entries(SCENES))("the programs of %s run", async (page, scene) => {
  const { section, before, instead, printed = [] } = scene;
  let text = joined([before ?? "", ...programsOf(page, section)]);
  for (const [written, here] of Object.entries((await instead?.()) ?? {}))
    text = text.replaceAll(written, here);
  text = text.replaceAll(/10\.0\.0\.\d+/g, "127.0.0.1");
  // A trunk would still be logging after its test has ended.
  text = text.replaceAll("logger: console", "logger: undefined");
  const file = `${root}test/interop/${page.replaceAll(/\W/g, "-")}-${process.pid}.ts`;
  const log = vi.spyOn(console, "log").mockImplementation(() => undefined);
  writeFileSync(file, text);
  try {
    await import(/* @vite-ignore */ file);
    const lines = () => log.mock.calls.map((values) => values.map((one) => inspect(one)).join(" "));
    for (const line of printed) await expect.poll(lines).toContainEqual(expect.stringContaining(line));
  } finally {
    rmSync(file);
    log.mockRestore();
    for (const node of started.splice(0)) await node.close();
  }
});

it("every page with programs is tested", () => {
  const pages = pagesIn("").filter(
    (page) => /^(README|docs|packages)/.test(page) && programsOf(page).length > 0,
  );
  expect(pages.filter((page) => !(page in SCENES) && !ELSEWHERE.test(page))).toEqual([]);
});
