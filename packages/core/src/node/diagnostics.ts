import { channel } from "node:diagnostics_channel";

// Connection events that are published on `node:diagnostics_channel`. They cost nothing without subscribers.
// In each message, `node` is our name and `peer` is the other node's.

/** Published when a node connects, with `{ node, peer, hidden, creation }`. */
export const nodeUp = channel("isthmus.node.up");
/**
 * Published when a connection closes, with `{ node, peer, hidden, reason }`. `reason` is an `IsthmusError`.
 */
export const nodeDown = channel("isthmus.node.down");
/** Published when an outgoing connection fails, with `{ node, peer, error }`. */
export const connectFailed = channel("isthmus.node.connect_failed");
/**
 * Published when an incoming connection is refused, with `{ node, peer, address, error }`. `peer` may be
 * undefined.
 */
export const acceptFailed = channel("isthmus.node.accept_failed");
/** Published when a blocked event loop has delayed our ticks, with `{ node, lateMs }`. */
export const loopLate = channel("isthmus.node.loop_late");
