// The promise: a plain pino logger shows the message and the stack of what an application's code has thrown.
import { atom, type HiddenNode, type SpawnOptions, startPg, startPhoenixPubSub } from "@isthmus/core";
import { TestCluster } from "@isthmus/core/testing";
import { pino } from "pino";
import { expect, it } from "vitest";

function fail(): never {
  throw new Error("out of paper");
}

function drainWith(node: HiddenNode, callbacks: SpawnOptions): Promise<void> {
  node.spawn(callbacks);
  return node.drain();
}

it.each([
  ["listener failed", ({ node }) => drainWith(node, { onDrain: fail })],
  ["exit callback failed", ({ node }) => drainWith(node, { onExit: fail })],
  ["process crashed", ({ node }) => node.spawn().send(node.spawn({ onMessage: fail }).pid, 1)],
  [
    "server handler failed",
    ({ node }) => node.call(node.serve("orders", { call: fail }).pid, 1).catch(() => undefined),
  ],
  [
    "exposed function failed",
    ({ node, peer }) => {
      node.processes.expose({ "orders:print/0": fail });
      return peer.processes.erpc.call(node.name, "orders", "print", []).catch(() => undefined);
    },
  ],
  [
    "pg listener failed",
    ({ node, logger }) => {
      const scope = startPg(node, { logger });
      scope.monitor(atom("printers"), { onEvent: fail });
      scope.join(atom("printers"), node.spawn());
    },
  ],
  [
    "PubSub listener failed",
    async ({ node, peer, logger, lines }) => {
      startPhoenixPubSub(node, { name: "Shop.PubSub", logger }).subscribe("orders", fail);
      const sender = startPhoenixPubSub(peer, { name: "Shop.PubSub" });
      await peer.connect(node.name);
      await expect
        .poll(() => {
          sender.broadcast("orders", 1);
          return lines;
        })
        .not.toEqual([]);
    },
  ],
])("logs the error with '%s'", async (msg, provoke) => {
  const lines: unknown[] = [];
  const logger = pino({ level: "error" }, { write: (line) => void lines.push(JSON.parse(line)) });
  await using cluster = new TestCluster();
  const node = await cluster.start("shop", { logger });
  await provoke({ node, peer: await cluster.start("peer"), logger, lines });

  await expect
    .poll(() => lines[0])
    .toMatchObject({ msg, err: { message: "out of paper", stack: expect.stringContaining("pino.test.ts") } });
});
