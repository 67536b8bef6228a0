// Programs that wait must stay alive, and programs that do not must exit. Each runs as its own process with
// the built packages, because the test runner would keep it alive.
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { startBeam } from "../support/beam.ts";
import { type Epmd, freePort, startEpmd } from "../support/epmd.ts";
import { OwnedProcess } from "../support/owned-process.ts";

const root = fileURLToPath(new URL("../..", import.meta.url));
const SHOP = "shop1@127.0.0.1";

let epmd: Epmd;
beforeAll(async () => {
  epmd = await startEpmd();
});
afterAll(() => epmd?.stop());

function run(program: string, ...args: string[]): Promise<OwnedProcess> {
  const line = `cd "${root}" && exec "$@" <<< hello`;
  const command = [process.execPath, "--input-type=module", "--eval", program, "tool.mjs", ...args];
  return OwnedProcess.start("program", "bash", ["-c", line, "bash", ...command], {
    ERL_EPMD_PORT: String(epmd.port),
    COOKIE: "secret",
    SHOP_COOKIE: "secret",
    BILLING_COOKIE: "other",
    SECRET: "sixteen characters",
  });
}

const programsOf = (name: string): string[] =>
  Array.from(
    readFileSync(`${root}packages/${name}/README.md`, "utf8").matchAll(/```(?:javascript|js|ts)\n(.*?)```/gs),
    ([, text]) => text!,
  );

/** This timer does not keep a program alive, so it fires only if something else does. */
const IDLE = 'setTimeout(() => console.log("still waiting"), 1000).unref();\n';

async function prints(program: OwnedProcess, text: string): Promise<void> {
  await expect.poll(() => program.output.includes(text) || !program.running).toBe(true);
  if (!program.running) await program.exited;
  expect(program.output).toContain(text);
}

describe("the programs in the READMEs, started before their node", () => {
  it("those that ask once fail with a coded error", async () => {
    const cases = [
      [programsOf("core")[0]!, [SHOP], "NODE_NOT_REGISTERED"],
      [programsOf("core")[1]!, [], "NODE_NOT_REGISTERED"],
      [programsOf("client")[0]!, [], "NODE_NOT_REGISTERED"],
      [programsOf("dist-handshake")[0]!, [SHOP, String(await freePort())], "ECONNREFUSED"],
    ] as const;
    for (const [text, args, code] of cases) {
      const program = await run(text, ...args);
      expect((await program.exited).code, program.output).toBe(1);
      expect(program.output).toContain(code);
    }
  });

  it("the others wait for it", async () => {
    const [watch, keep] = programsOf("strategies");
    const all = await Promise.all([
      run(IDLE + watch!),
      run(IDLE + keep!),
      run(IDLE + programsOf("core")[2]!.replace("js@", "adder@")),
      run(IDLE + programsOf("bridge")[0]!, SHOP, "billing1@127.0.0.1"),
    ]);
    for (const program of all) await prints(program, "still waiting");
    const shop = await startBeam({ name: SHOP, cookie: "secret", epmdPort: epmd.port });
    await prints(all[0], `found ${SHOP}`);
    await prints(all[1], `[ '${SHOP}' ]`);
    expect((await all[1].exited).code).toBe(0);
    expect(await shop.eval("gen_server:call({'Elixir.MyApp.Adder', 'adder@127.0.0.1'}, [1, 2])")).toBe("3");
    await expect.poll(() => shop.eval("nodes(hidden)")).toContain("to_billing@127.0.0.1");
    await shop.stop();
    await prints(all[0], `lost ${SHOP}`);
    await Promise.all(all.map((program) => program.stop()));
  });

  it("a trunk waits for the other site", async () => {
    const [pipe] = programsOf("trunk");
    const port = String(await freePort());
    const north = await run(IDLE + pipe!, "connect", `ws://127.0.0.1:${port}/trunk`);
    await prints(north, "still waiting");
    const south = await run(pipe!, "listen", port);
    await prints(south, "hello");
    await Promise.all([north.stop(), south.stop()]);
  });
});

const PRELUDE = `
import { startNode, startPg } from "@isthmus/core";
import { discoverNodes, epmd, startCluster, startTopology } from "@isthmus/strategies";
const node = await startNode({ name: "js@127.0.0.1", cookie: "secret", listen: false });
const later = (run) => void setTimeout(run, 200).unref();
const silent = { start() {}, async stop() {} };
`;

it.each(
  Object.entries({
    "events of a topology": `const topology = startTopology({ name: "t", strategy: silent, node });
      later(() => topology.stop());
      for await (const _ of topology.events());`,
    "events of a cluster, until a signal": `const cluster = await startCluster({ node });
      for await (const _ of cluster.events({ signal: AbortSignal.timeout(200) }));`,
    "one discovery": `const strategy = { ...silent, start: ({ report }) => later(() => report({ ok: true, nodes: [] })) };
      await discoverNodes(strategy, { self: node.name });`,
    "events of a node": "later(() => node.close()); for await (const _ of node.events());",
    "events of a closed node": "await node.close(); for await (const _ of node.events());",
    "a message": "const self = node.spawn(); later(() => self.send(self.pid, 1)); await self.receive();",
    "an exit": "const self = node.spawn(); later(() => self.exit()); await self.exited;",
    "a member of a group": `const pg = startPg(node);
      later(() => pg.join("group", node.spawn()));
      for await (const _ of pg.monitor("group")) break;`,
    "nothing, although it has started a topology": `const strategy = epmd({ hosts: ["absent@127.0.0.1"] });
      startTopology({ name: "t", strategy, node }).on(() => undefined);`,
  }),
)("a program that waits for %s runs to its end, and exits", async (_, text) => {
  const program = await run(`${PRELUDE}${text}\nconsole.log("the end");`);
  expect((await program.exited).code, program.output).toBe(0);
  expect(program.output).toContain("the end");
});
