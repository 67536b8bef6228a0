import { channel } from "node:diagnostics_channel";

// Connection events that are published on `node:diagnostics_channel`. They cost nothing without subscribers.
// In each message, `node` is our name and `peer` is the other node's.

/** `{ node, peer, hidden, creation }`: a node is connected. */
export const nodeUp = channel("isthmus.node.up");
/** `{ node, peer, hidden, reason }`: a connection is lost or closed; `reason` is an IsthmusError. */
export const nodeDown = channel("isthmus.node.down");
/** `{ node, peer, error }`: an outgoing connection failed. */
export const connectFailed = channel("isthmus.node.connect_failed");
/** `{ node, peer, address, error }`: an incoming connection was refused; `peer` may be undefined. */
export const acceptFailed = channel("isthmus.node.accept_failed");
/** `{ node, lateMs }`: the event loop was blocked, so that ticks were late. */
export const loopLate = channel("isthmus.node.loop_late");
