// A call for which the helpers in `beam/` find no bridge never leaves its node, so a missing route would show
// only in that node's log. They therefore send `{Module, Function, Arity}` to our member of `UNROUTED`. That
// is a plain message to a process of ours, so nothing can run the function.

import { Atom } from "@isthmus/etf";
import { functionText } from "../plan/mfa.ts";
import type { Interceptor } from "../router/own/interceptors.ts";
import { OWN_TERMS } from "../router/own/own-terms.ts";
import { readTuple } from "../router/read-tuple.ts";
import type { Router } from "../router/router.ts";

const MAX_ARITY = 255;

/** Turns a report into a denial, unless the function only lacks a ready node. */
export function unroutedCalls(cluster: Router): Interceptor {
  return (source, signal) => {
    const target = readTuple(signal, OWN_TERMS, (reader, size) => {
      if (size !== 3) return undefined;
      const [module, name, arity] = [reader.term(), reader.term(), reader.term()];
      const isArity =
        typeof arity === "number" && Number.isInteger(arity) && arity >= 0 && arity <= MAX_ARITY;
      if (!(module instanceof Atom && name instanceof Atom && isArity)) return undefined;
      return functionText(module.text, name.text, arity);
    });
    if (target === undefined || cluster.routes.hasFunction(target)) return;
    cluster.audit.unrouted({ cluster: cluster.id, node: source.peer.text, operation: "call", target });
  };
}
