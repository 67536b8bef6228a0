import { staticResolver } from "@isthmus/epmd-client";
import { atom, tuple } from "@isthmus/etf";
import { afterEach, expect, it, vi } from "vitest";
import { type HiddenNode, startNode } from "../../src/node/node.ts";

afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

/** Has one node call another. @returns the lines that were printed on stderr */
async function linesOfACall(request: Parameters<HiddenNode["call"]>[1]): Promise<string[]> {
  const printed = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  const options = { cookie: "oat's", listen: { host: "127.0.0.1" }, epmd: false } as const;
  const server = await startNode({ ...options, name: "server@127.0.0.1" });
  server.serve("echo", { call: (message) => message });
  const resolver = staticResolver({ [server.name]: { host: "127.0.0.1", port: server.port! } });
  const caller = await startNode({ ...options, name: "caller@127.0.0.1", resolver });
  try {
    await caller.call({ name: "echo", node: server.name }, request);
  } finally {
    await caller.close();
    await server.close();
  }
  return printed.mock.calls.map(([line]) => String(line));
}

it("ISTHMUS_TRACE=signals prints each signal on both ends, decoded, one line each", async () => {
  vi.stubEnv("ISTHMUS_TRACE", "signals");
  const lines = await linesOfACall(tuple(atom("add"), 1, "x\ny"));
  const pid = String.raw`#Pid<caller@127\.0\.0\.1\.[\d.:]+>`;
  for (const direction of ["caller@127.0.0.1 -> server@127.0.0.1", "server@127.0.0.1 <- caller@127.0.0.1"]) {
    const sent = lines.filter((line) => line.startsWith(`${direction} send `));
    expect(sent).toHaveLength(1);
    expect(sent[0]).toMatch(new RegExp(`from ${pid} to echo: \\{'\\$gen_call', .*\\{add, 1, <<"x\\\\ny"`));
  }
  for (const line of lines) expect(line.indexOf("\n")).toBe(line.length - 1);
});

it("prints no cookie, and a few hundred characters of a large message", async () => {
  vi.stubEnv("ISTHMUS_TRACE", "signals");
  const hidden = [atom("oat's"), "the cookie is oat's!", Buffer.from("\u0000oat's")];
  const lines = await linesOfACall([...hidden, "x".repeat(10_000)]);
  const calls = lines.filter((line) => line.includes("$gen_call"));
  expect(calls).toHaveLength(2);
  for (const line of calls) {
    expect(line.split("[cookie]")).toHaveLength(4);
    expect(line.length).toBeLessThan(600);
  }
  expect(lines.join("")).not.toMatch(/oat\\?'s|111, 97, 116/);
});

it("prints nothing unless it is asked to", async () => {
  expect(await linesOfACall(1)).toEqual([]);
});
