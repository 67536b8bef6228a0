// Replaces demo.erl when Erlang is not installed. It answers the same commands, using a node from
// @isthmus/core.
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { raise, startNode } from "@isthmus/core";
import { ensureEpmdServer } from "@isthmus/epmd-client";
import { atom, inspectTerm, tuple } from "@isthmus/etf";

const { DEMO_ROLE, DEMO_NODE, DEMO_COOKIE } = process.env;
// Only a BEAM has the pool's list of bridges, so this node calls the bridge by its name.
const BRIDGE = "to_billing@127.0.0.1";
const ORDERS = { name: "orders", node: BRIDGE };

await ensureEpmdServer();
const node = await startNode({ name: DEMO_NODE, cookie: DEMO_COOKIE, listen: { host: "127.0.0.1" } });

if (DEMO_ROLE === "billing") {
  let number = 1;
  node.serve("orders", {
    call(request) {
      const [, item, count] = request.elements;
      return tuple(atom("ok"), number++, item, count, atom(node.name));
    },
  });
  node.processes.expose({ "billing_api:charge/1": charge });
}

function charge(cents) {
  if (cents > 0) return tuple(atom("charged"), cents, atom(node.name));

  // The bridge reports failures only on a BEAM, so this node logs its own.
  console.log(`billing_api:charge/1 failed with {bad_amount,${cents}}`);
  return raise("error", tuple(atom("bad_amount"), cents));
}

function callFunction(module, name, args) {
  return node.processes.erpc
    .call(BRIDGE, module, name, args)
    .catch(({ context }) => tuple(atom("error"), context.reason?.elements?.[1] ?? context.reason));
}

const answers = {
  // The bridge first has to find the route's `ready` process.
  async await() {
    while ((await answers.function()).elements[0] === atom("error")) await sleep(50);
    return atom("ok");
  },
  async ping_direct() {
    return node.connect("billing@127.0.0.1").then(
      () => atom("pong"),
      () => atom("pang"),
    );
  },
  function: () => callFunction("billing_api", "charge", [1200]),
  server: () => node.call(ORDERS, tuple(atom("place"), "book", 2)),
  denied: () => callFunction("os", "cmd", [[...Buffer.from("id")]]),
  failure: () => callFunction("billing_api", "charge", [-5]),
  async nodes() {
    const seen = (hidden) =>
      node
        .nodes()
        .filter((other) => other.hidden === hidden)
        .map((other) => atom(other.node));
    // a hidden node has only hidden connections
    return tuple(seen(false), seen(true));
  },
};

const say = (command, term) =>
  process.stdout.write(`${command}\t${inspectTerm(term, { syntax: "erlang" }).replaceAll(", ", ",")}\n`);
say("ready", atom(node.name));
for await (const line of createInterface({ input: process.stdin })) {
  const command = line.trim();
  say(command, await answers[command]().catch((error) => tuple(atom("error"), error.message)));
}
await node.close();
