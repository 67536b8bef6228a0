// The words that `@isthmus/client` and the bridge share. docs/contributing/client-protocol.md describes the
// protocol.

/** The version, and the sizes on which both sides must agree. */
export const CLIENT_PROTOCOL = { version: 1, tokenBytes: 16, topicsPerMessage: 1000 } as const;

/** How well a bridge can serve a client, from best to worst. */
export const SERVING_STATES = ["ready", "partial", "draining", "unready"] as const;
/** One of {@link SERVING_STATES}. */
export type ServingState = (typeof SERVING_STATES)[number];

/** Whether the broadcasts of a PubSub reach a bridge or its pool. Of several sources, the earliest state here counts. */
export const FLOW_STATES = ["changing", "flowing", "stopped"] as const;
/** One of {@link FLOW_STATES}. */
export type FlowState = (typeof FLOW_STATES)[number];

/** Why a bridge has not forwarded a request. */
export type RefusalKind = "no_node" | "limit" | "denied";
