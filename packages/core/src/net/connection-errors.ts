// The reasons why an established connection closes, as errors with advice for the user.

import type { IsthmusError } from "@isthmus/wire";
import { coreError } from "../errors.ts";

export function lost(node: string, cause: unknown): IsthmusError {
  const text = `The connection to ${node} was lost. Check that the node is running and reachable.`;
  return coreError("CONNECTION_CLOSED", text, { cause, context: { node } });
}

export function closedByPeer(node: string): IsthmusError {
  const text = `${node} closed the connection. Look for the reason in that node's log, or connect again.`;
  return coreError("CONNECTION_CLOSED", text, { context: { node } });
}

export function silent(node: string): IsthmusError {
  return coreError(
    "TICK_TIMEOUT",
    `${node} sent nothing, not even a keep-alive tick, within net_ticktime. Check the node and the network, and use the same net_ticktime on both nodes.`,
    { context: { node } },
  );
}

export function outOfMemory(node: string): IsthmusError {
  return coreError(
    "FRAGMENT_LIMIT",
    `The connection to ${node} was closed because its partly received messages or cached atoms were using too much memory. Check what that node is sending.`,
    { context: { node } },
  );
}

export function backlogExceeded(node: string, waiting: number, limit: number): IsthmusError {
  return coreError(
    "BACKLOG_EXCEEDED",
    `${node} reads too slowly: ${waiting} bytes are waiting to be sent to it, and the limit is ${limit}. Send less, or await node.writable() between messages.`,
    { context: { node, waiting } },
  );
}

export function stalled(node: string, waiting: number, stallMs: number): IsthmusError {
  return coreError(
    "PEER_STALLED",
    `${node} read nothing for ${stallMs / 1000} s while ${waiting} bytes were waiting to be sent to it. Check the node and the network, then connect again.`,
    { context: { node, waiting } },
  );
}

export function internalError(node: string, cause: unknown): IsthmusError {
  const text = `A bug in Isthmus closed the connection to ${node}. Please report the bug, and include this error's cause.`;
  return coreError("INTERNAL_ERROR", text, { cause, context: { node } });
}
