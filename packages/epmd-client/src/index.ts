/**
 * Tools for epmd, the Erlang port mapper daemon. The package has a client, a registration that survives epmd
 * restarts, resolvers from node names to ports, and an embedded server. The protocol is also exported as pure
 * functions and state machines.
 *
 * @example
 * ```ts
 * await using registration = await register({ name: "js", port: 5000 });
 * const { nodes } = await listNames();
 * ```
 * @module @isthmus/epmd-client
 */

export { IsthmusError, isIsthmusError } from "@isthmus/wire";
export { type EpmdAddress, type EpmdRequestOptions, listNames, lookupPort } from "./client.ts";
export { DEFAULT_EPMD_PORT, type EpmdEnvironment, epmdEnvironment } from "./environment.ts";
export { EPMD_ERROR_CODES, type EpmdErrorCode } from "./errors.ts";
export type { EpmdNodeInfo, EpmdNodeType } from "./names.ts";
export {
  type RegisterOptions,
  type Registration,
  type RegistrationChange,
  register,
} from "./registration.ts";
export { NodeRegistry, type RegisteredNode, type RegisterResult, type RegistryLimits } from "./registry.ts";
export {
  type Alive2Reply,
  decodeAlive2Reply,
  decodeNamesReply,
  decodePort2Reply,
  type EpmdNames,
  encodeAlive2Reply,
  encodeNamesReply,
  encodePort2Reply,
  foldCreation,
  type ReplyNode,
} from "./replies.ts";
export { alive2Format, namesFormat, port2Format, type ReplyFormat, ReplyReader } from "./reply-reader.ts";
export {
  type Alive2Fields,
  decodeRequest,
  type EpmdRequest,
  encodeAlive2Request,
  encodeNamesRequest,
  encodePort2Request,
  MAX_REQUEST_BYTES,
} from "./requests.ts";
export {
  type EpmdResolverOptions,
  epmdResolver,
  fixedPortResolver,
  type NodeEndpoint,
  type NodeResolver,
  type ResolveOptions,
  type StaticEndpoint,
  staticResolver,
} from "./resolver.ts";
export { type EpmdServer, type EpmdServerOptions, ensureEpmdServer, startEpmdServer } from "./server.ts";
export {
  isLocalPeer,
  type ServerAction,
  ServerConnection,
  type ServerConnectionOptions,
} from "./server-machine.ts";
