/**
 * The Erlang distribution handshake, for both the connecting and the accepting side. The package provides the
 * distribution flags, cookie handling, an I/O-free state machine for each side, and functions that run a
 * handshake on a stream.
 * @module @isthmus/dist-handshake
 */

export { IsthmusError, isIsthmusError } from "@isthmus/wire";
export {
  type AcceptDecision,
  type AcceptedPeer,
  AcceptorHandshake,
  type AcceptorOptions,
  simultaneousDecision,
} from "./acceptor.ts";
export { Cookie, type CookieFileOptions, cookieFiles, digest } from "./cookie.ts";
export { HANDSHAKE_ERROR_CODES, type HandshakeErrorCode } from "./errors.ts";
export {
  expandFlags,
  FLAG,
  flagNames,
  HIDDEN_FULL,
  HIDDEN_PASS_THROUGH,
  MANDATORY_25,
  MANDATORY_26,
  missingMandatory,
  REQUIRED_DEFAULT,
} from "./flags.ts";
export {
  DEFAULT_HANDSHAKE_TIMEOUT_MS,
  DEFAULT_MAX_HANDSHAKE_FRAME_BYTES,
  type HandshakeOutcome,
  type HandshakeStep,
  type LocalSide,
} from "./handshake.ts";
export { InitiatorHandshake, type InitiatorOptions } from "./initiator.ts";
export { type HandshakeRun, type RunOptions, runAcceptor, runInitiator } from "./run.ts";
export {
  type AcceptedName,
  type AcceptorState,
  type Ended,
  type InitiatorState,
  TRANSITIONS,
} from "./states.ts";
export { acceptTls, connectTls, type TlsRunOptions } from "./tls-connect.ts";
export { tlsError } from "./tls-errors.ts";
export {
  type Pem,
  type TlsSide,
  tlsClientOptions,
  tlsNodeProblem,
  tlsPeerProblem,
  tlsServerOptions,
} from "./tls-options.ts";
