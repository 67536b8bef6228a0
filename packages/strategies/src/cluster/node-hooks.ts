import type { IsthmusError } from "@isthmus/wire";
import { strategiesError } from "../errors.ts";
import type { ClusterHooks, Endpoint } from "../strategy.ts";

/** The part of a node that topologies use. A node from `@isthmus/core` implements it. */
export interface ClusterNode {
  readonly name: string;
  connect(
    node: string,
    options: { readonly signal: AbortSignal; readonly endpoint?: Endpoint },
  ): Promise<void>;
  disconnect(node: string): boolean;
  nodes(): readonly { readonly node: string }[];
  /** @returns a function that removes the listener */
  onNodeEvent(
    listener: (event: {
      readonly type: "up" | "down";
      readonly node: string;
      readonly reason?: IsthmusError;
    }) => void,
  ): () => void;
}

/** Who connects the nodes of a topology: `node`, or your own `hooks`. */
export interface Connector {
  /** A node of `@isthmus/core`. Connections that others have opened count, too. */
  readonly node?: ClusterNode;
  readonly hooks?: ClusterHooks;
}

/** @throws IsthmusError `STRATEGY_OPTIONS_INVALID` when neither is given */
export function hooksOf({ node, hooks }: Connector): ClusterHooks {
  if (hooks !== undefined) return hooks;
  if (node !== undefined) return nodeHooks(node);
  const message = "Nothing connects the nodes. Set node to a node of @isthmus/core, or set hooks.";
  throw strategiesError("STRATEGY_OPTIONS_INVALID", message);
}

/** Hooks that connect the nodes of topologies to `node`. It keeps running when the topologies stop. */
export function nodeHooks(node: ClusterNode): ClusterHooks {
  return {
    self: node.name,
    connect: (name, signal, endpoint) => node.connect(name, { signal, ...(endpoint && { endpoint }) }),
    disconnect: async (name) => {
      node.disconnect(name);
    },
    listNodes: () => node.nodes().map((connected) => connected.node),
    onNodeUp: (listener) =>
      node.onNodeEvent((event) => {
        if (event.type === "up") listener(event.node);
      }),
    onNodeDown: (listener) =>
      node.onNodeEvent((event) => {
        if (event.type === "down") listener(event.node, event.reason);
      }),
  };
}
