import type { HiddenNode, Process } from "@isthmus/core";
import { type Atom, atom, equals, ImproperList, Pid, Reference, type Term, Tuple, tuple } from "@isthmus/etf";

const [GEN_CALL, ALIAS] = [atom("$gen_call"), atom("alias")];

/**
 * Starts a server on the bridge's own node that answers calls and ignores everything else. We cannot use
 * `node.serve`, because any node could then stop the server with a system message, or suspend it and make it
 * keep what it is sent.
 * @param answer a promise that it returns must not reject
 */
export function startOwnServer(
  node: HiddenNode,
  name: Atom | string,
  answer: (request: Term) => Term | Promise<Term>,
): Process {
  return node.spawn({
    name,
    trapExit: true,
    onMessage: (message, self) => {
      const [label, from, request] = message instanceof Tuple ? message.elements : [];
      const reply = label === GEN_CALL && from instanceof Tuple ? replier(self, from) : undefined;
      if (reply === undefined || request === undefined) return;
      const value = answer(request);
      if (value instanceof Promise) void value.then(reply);
      else reply(value);
    },
  });
}

/** Accepts only the tags `Ref` and `[alias|Ref]`, so that a waiting call keeps nothing large. */
function replier(server: Process, { elements: [caller, tag] }: Tuple): ((value: Term) => void) | undefined {
  const alias = tag instanceof ImproperList && equals(tag.elements, [ALIAS]) ? tag.tail : undefined;
  const to = alias instanceof Reference ? alias : tag instanceof Reference && caller instanceof Pid && caller;
  if (to === false) return undefined;
  return (value) => {
    if (server.alive) server.send(to, tuple(tag!, value));
  };
}
