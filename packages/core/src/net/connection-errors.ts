// The reasons why an established connection closes, as errors with advice for the user.

import type { IsthmusError } from "@isthmus/wire";
import { coreError } from "../errors.ts";

export function lost(node: string, cause: unknown): IsthmusError {
  const text = `The connection to ${node} was lost. Check that node and the network.`;
  return coreError("CONNECTION_CLOSED", text, { cause, context: { node } });
}

export function closedByPeer(node: string): IsthmusError {
  const text = `${node} closed the connection. Look for the reason in its log, or connect again.`;
  return coreError("CONNECTION_CLOSED", text, { context: { node } });
}

export function silent(node: string): IsthmusError {
  return coreError(
    "TICK_TIMEOUT",
    `${node} sent nothing for the whole tick time. Check that node and the network, and set the same net_ticktime on both.`,
    { context: { node } },
  );
}

export function gaveWay(node: string): IsthmusError {
  return coreError(
    "FRAGMENT_LIMIT",
    `Incomplete messages or long atoms of ${node} hold memory that others need. Check what that node sends.`,
    { context: { node } },
  );
}

export function backlogExceeded(node: string, waiting: number, limit: number): IsthmusError {
  return coreError(
    "BACKLOG_EXCEEDED",
    `${node} reads too slowly: ${waiting} bytes wait to be sent, and the limit is ${limit}. Send less, or wait for \`writable\`.`,
    { context: { node, waiting } },
  );
}

export function stalled(node: string, waiting: number, stallMs: number): IsthmusError {
  return coreError(
    "PEER_STALLED",
    `${node} read nothing for ${stallMs / 1000} s while ${waiting} bytes wait to be sent. Check that node and the network, then connect again.`,
    { context: { node, waiting } },
  );
}

export function internalError(node: string, cause: unknown): IsthmusError {
  const text = `A bug of Isthmus has closed the connection to ${node}. Report it with the cause.`;
  return coreError("INTERNAL_ERROR", text, { cause, context: { node } });
}
