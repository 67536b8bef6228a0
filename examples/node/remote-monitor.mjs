// Monitors a BEAM node and one of its registered processes, until you press Ctrl-C.
//   COOKIE=$(cat ~/.erlang.cookie) node remote-monitor.mjs shop1@127.0.0.1 orders
import { setTimeout as sleep } from "node:timers/promises";
import { startNode } from "@isthmus/core";
import { inspectTerm } from "@isthmus/etf";

const [peer, name] = process.argv.slice(2);
const node = await startNode({
  name: `js_monitor_${process.pid}@127.0.0.1`,
  cookie: process.env.COOKIE,
  listen: false,
});
const watcher = node.spawn();
node.onNodeEvent(({ type }) => console.log(`node ${type}`));
process.on("SIGINT", () => node.close().then(() => process.exit(0)));

/** Monitors the process. @returns a promise of its exit reason */
const ended = () =>
  new Promise((resolve) => {
    watcher.monitor({ name, node: peer }, { onDown: ({ reason }) => resolve(inspectTerm(reason)) });
  });

for (;;) {
  const reason = ended();
  // If the process or its node is missing, the monitor fires at once. So 500 ms of silence means that the
  // process is running.
  if ((await Promise.race([reason, sleep(500)])) === undefined) {
    console.log(`${name} is there`);
    console.log(`${name} has ended: ${await reason}`);
  }
  await sleep(500);
}
