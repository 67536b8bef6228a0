import { expect, it } from "vitest";
import { acceptor, initiator, node, pair } from "./support/nodes.ts";

it.each([
  ["onAlive", { onAlive: async () => false }, { decide: () => "alive" }],
  ["decide", {}, { decide: async () => "not_allowed" }],
  ["cookies", {}, { local: node("b@h", { cookies: async () => [] }) }],
])("a promise from %s does not pass for an answer", (hook, ofInitiator, ofAcceptor) => {
  const run = pair(initiator(ofInitiator), acceptor(ofAcceptor));
  const owner = hook === "onAlive" ? run.initiator : run.acceptor;
  expect(owner?.error).toMatchObject({
    code: "OPTION_INVALID",
    context: { hook },
  });
  expect([run.initiator?.outcome, run.acceptor?.outcome]).toEqual([undefined, undefined]);
});
