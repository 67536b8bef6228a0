import { isIsthmusError } from "@isthmus/wire";

/** The codes of errors that go away by themselves, such as errors caused by a restart or a brief network failure. */
const TEMPORARY: ReadonlySet<string> = new Set([
  "BACKLOG_EXCEEDED",
  "CALL_TIMEOUT",
  "CONNECTION_CLOSED",
  "CONNECTION_REPLACED",
  "EPMD_NO_REPLY",
  "EPMD_TIMEOUT",
  "EPMD_UNREACHABLE",
  "HANDSHAKE_CLOSED",
  "HANDSHAKE_NOK",
  "HANDSHAKE_TIMEOUT",
  "HOST_LOOKUP_FAILED",
  "NODE_NOT_REGISTERED",
  "NODES_UNREACHABLE",
  "NO_CONNECTION",
  "NO_PROCESS",
  "PEER_STALLED",
  "TICK_TIMEOUT",
  "TLS_CLOSED",
]);

/**
 * Whether the same request may succeed if you retry it later. After `CALL_TIMEOUT` and `NO_CONNECTION` the request may
 * already have been executed, so retry only requests that are idempotent.
 */
export function isTemporary(error: unknown): boolean {
  return isIsthmusError(error) && TEMPORARY.has(error.code);
}
