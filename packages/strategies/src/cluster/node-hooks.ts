import type { IsthmusError } from "@isthmus/wire";
import type { CookieSource } from "../cookies.ts";
import { strategiesError } from "../errors.ts";
import type { ClusterHooks, Endpoint } from "../strategy.ts";

/** The part of a node that topologies use. A node from `@isthmus/core` implements it. */
export interface ClusterNode {
  readonly name: string;
  connect(
    node: string,
    options: { readonly signal: AbortSignal; readonly endpoint?: Endpoint },
  ): Promise<void>;
  /** @internal */
  readonly cookies?: CookieSource;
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

/** How a topology makes its connections. Set either `node` or your own `hooks`. */
export interface Connector {
  /**
   * Our own node, from `@isthmus/core`. It dials the discovered nodes. The topology also treats a discovered
   * node as connected if other code or the peer opened the connection.
   */
  readonly node?: ClusterNode;
  readonly hooks?: ClusterHooks;
}

/** Returns `hooks`, or hooks for `node`. @throws IsthmusError `STRATEGY_OPTIONS_INVALID` if neither is set */
export function hooksOf({ node, hooks }: Connector): ClusterHooks {
  if (hooks !== undefined) return hooks;
  if (node !== undefined) return nodeHooks(node);
  const message =
    "Neither the node option nor the hooks option is set. Set node to a node from @isthmus/core, or pass your own hooks.";
  throw strategiesError("STRATEGY_OPTIONS_INVALID", message);
}

/** Returns hooks that connect `node` to the discovered nodes. Stopping a topology does not stop `node`. */
export function nodeHooks(node: ClusterNode): ClusterHooks {
  return {
    self: node.name,
    cookies: () => node.cookies?.() ?? [],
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
