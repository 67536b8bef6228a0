// The words that `@isthmus/client` and the bridge share. docs/contributing/client-protocol.md describes the
// protocol.

import { Atom, atom, type Term } from "@isthmus/etf";

/** The version, and the sizes on which both sides must agree. */
export const CLIENT_PROTOCOL = {
  version: 1,
  tokenBytes: 16,
  topicsPerMessage: 1000,
  topicBytes: 4000,
} as const;

/** How well a bridge can serve a client, from best to worst. */
export const SERVING_STATES = ["ready", "partial", "draining", "unready"] as const;
/** One of {@link SERVING_STATES}. */
export type ServingState = (typeof SERVING_STATES)[number];

/**
 * Whether the broadcasts of a PubSub reach a bridge or its pool. Of several sources, the earliest state here
 * counts.
 */
export const FLOW_STATES = ["changing", "flowing", "stopped"] as const;
/** One of {@link FLOW_STATES}. */
export type FlowState = (typeof FLOW_STATES)[number];

/**
 * How many responsive nodes send a PubSub's broadcasts to one bridge of a pool, and how many to the others. A
 * client adds these up to find out whether it lacks a bridge. Without a pool, both are 0.
 */
export interface Senders {
  readonly here: number;
  readonly elsewhere: number;
}

/** The content of a `flow` message. */
export interface FlowReport extends Senders {
  readonly state: FlowState;
}

/** Adds up the senders of several nodes, clusters or bridges. */
export function sumOfSenders(counts: readonly Senders[]): Senders {
  return {
    here: counts.reduce((sum, { here }) => sum + here, 0),
    elsewhere: counts.reduce((sum, { elsewhere }) => sum + elsewhere, 0),
  };
}

/** The elements of a `flow` message that follow the PubSub's name. */
export function writeFlowReport({ state, here, elsewhere }: FlowReport): Term[] {
  return [atom(state), here, elsewhere];
}

/** The reverse of {@link writeFlowReport}. */
export function readFlowReport([word, here, elsewhere]: readonly Term[]): FlowReport {
  const state = FLOW_STATES.find((known) => atom(known) === word) ?? "stopped";
  return isCount(here) && isCount(elsewhere) ? { state, here, elsewhere } : { state, here: 0, elsewhere: 0 };
}

function isCount(term: Term | undefined): term is number {
  return typeof term === "number" && Number.isSafeInteger(term) && term >= 0;
}

/** Why a bridge has not forwarded a request. */
export type RefusalKind = "no_node" | "limit" | "denied";

/** What a bridge answers to a client's broadcast. */
export type BroadcastResult = "ok" | "no_entry" | "unlisted" | RefusalKind;

/** What a bridge answers for each topic of a subscription. */
export type SubscribeResult = "ok" | "no_entry" | "unlisted" | "limit";

/** The first word of a client's message. */
export type ClientVerb = "hello" | "ping" | "heartbeats" | "subscribe" | "unsubscribe" | "broadcast";

/** The word that follows the token in a bridge's message. */
export type BridgeVerb =
  "state" | "answer" | "refused" | "heartbeat" | "event" | "flow" | "gap" | "removed" | "reloaded";

/**
 * Reads one of the protocol's words, typed so that a comparison with a misspelt word does not compile. A
 * newer peer may send other words, so the caller must not assume that its cases are complete.
 */
export function wordIn<Word extends string>(term: Term | undefined): Word | undefined {
  return term instanceof Atom ? (term.text as Word) : undefined;
}

/**
 * The longest pause between a client's attempts to connect. A stopping bridge waits this long for clients.
 */
export const CLIENT_REDIAL_MS = 3000;
