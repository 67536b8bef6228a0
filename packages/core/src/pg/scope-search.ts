// A BEAM does not tell hidden nodes when it starts a scope, so we ask each node until it answers.

import type { Atom } from "@isthmus/etf";
import { internWeakly } from "@isthmus/etf/raw";
import type { Timer } from "@isthmus/wire";
import type { CompletePgOptions } from "./options.ts";
import type { ScopeNode } from "./scope-peers.ts";

/** A release connects before it starts its scopes, and misses their messages until we have found them. */
const NEW_NODE = { intervalMs: 100, forMs: 60_000 };

/**
 * @param ask asks a node for the scope, and returns false if that is no longer needed
 * @returns a function that ends the search
 */
export function searchScope(
  node: ScopeNode,
  { clock, discoverIntervalMs, hurriesForNewNodes }: CompletePgOptions,
  ask: (node: Atom) => boolean,
): () => void {
  const hurried = new Map<Atom, Timer>();

  function askNew(name: Atom, leftMs: number): void {
    hurried.get(name)?.cancel();
    hurried.delete(name);
    if (!ask(name) || leftMs <= 0) return;
    const again = (): void => askNew(name, leftMs - NEW_NODE.intervalMs);
    hurried.set(name, clock.after(NEW_NODE.intervalMs, again));
  }

  function askAll(): Timer {
    for (const { node: name } of node.nodes()) ask(internWeakly(name));
    return clock.after(discoverIntervalMs, () => {
      timer = askAll();
    });
  }

  const stopListening = node.onNodeEvent((event) => {
    // Hidden nodes are clients and shells, of which there can be thousands, and most never start the scope.
    if (event.type === "up")
      askNew(internWeakly(event.node), hurriesForNewNodes && !event.hidden ? NEW_NODE.forMs : 0);
  });
  let timer = askAll();

  return () => {
    stopListening();
    for (const one of [timer, ...hurried.values()]) one.cancel();
  };
}
