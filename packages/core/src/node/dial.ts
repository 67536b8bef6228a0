import type { Duplex } from "node:stream";
import { connectTls, type HandshakeOutcome, type LocalSide, runInitiator } from "@isthmus/dist-handshake";
import { type NodeResolver, staticResolver } from "@isthmus/epmd-client";
import { type Clock, IsthmusError, isIsthmusError, parseNodeName } from "@isthmus/wire";
import { openSocket } from "../net/socket.ts";
import type { NodeTls } from "./options.ts";

/** How to find a node and secure the connection to it. */
export interface DialOptions {
  readonly resolver: NodeResolver;
  readonly tls: NodeTls | undefined;
  readonly setupTimeoutMs: number;
  /** See `NodeOptions.replaces`. */
  readonly replaces?: ((peer: string) => boolean) | undefined;
  readonly random: () => number;
  readonly clock: Clock;
}

/** Overrides the host or port that a node's name and epmd would give. */
export interface DialEndpoint {
  /** @default the host in the node's name */
  readonly host?: string | undefined;
  /** @default the resolver's answer for that host */
  readonly port?: number | undefined;
}

/** Wraps a resolver so that entries in `endpoints` take precedence. */
export function withEndpoints(
  resolver: NodeResolver,
  endpoints: ReadonlyMap<string, DialEndpoint>,
): NodeResolver {
  return (node, within) => {
    const { host = node.host, port } = endpoints.get(node.full) ?? {};
    return (port === undefined ? resolver : staticResolver({ [node.full]: { port } }))(
      { ...node, host },
      within,
    );
  };
}

/** A stream whose handshake is complete. */
export interface Dialled {
  readonly stream: Duplex;
  readonly outcome: HandshakeOutcome;
  /** Bytes that arrived after the last handshake message. */
  readonly rest: Buffer;
  /** The host name or address that was dialed, if the stream is a socket of ours. */
  readonly host?: string | undefined;
}

/** How the caller controls one connection attempt. */
export interface Attempt {
  readonly signal: AbortSignal;
  /** Called when the peer has been reached. The handshake starts when the promise resolves. */
  readonly beforeHandshake?: () => Promise<void>;
}

/**
 * Connects to `node` and runs the handshake as initiator.
 * @throws IsthmusError `NODE_NAME_INVALID`, `NO_CONNECTION`, or an error from epmd or the handshake
 */
export async function dialNode(
  node: string,
  local: LocalSide,
  options: DialOptions,
  { signal, beforeHandshake }: Attempt,
): Promise<Dialled> {
  const { resolver, tls, setupTimeoutMs: timeoutMs, replaces, random, clock } = options;
  const endpoint = await resolver(parseNodeName(node), { signal, timeoutMs });
  const { host, port } = endpoint;
  const socket = await openSocket({ host, port, node, timeoutMs, signal });
  try {
    const stream =
      tls === undefined ? socket : await connectTls(socket, tls.dial, node, { timeoutMs, signal, clock });
    // A socket error before the handshake starts must not crash the process. The handshake will notice that
    // the stream is closed.
    stream.on("error", () => undefined);
    await beforeHandshake?.();
    const { outcome, rest } = await runInitiator(stream, {
      local,
      peer: node,
      random,
      onAlive: () => replaces?.(node) ?? true,
      epmdHighVersion: endpoint.highVersion,
      lengthBytes: tls === undefined ? 2 : 4,
      timeoutMs,
      signal,
      clock,
    });
    return { stream, outcome, rest, host };
  } catch (error) {
    socket.destroy();
    if (!isIsthmusError(error) || signal.aborted) throw error;

    // The handshake sees only a stream, so its errors do not say where that leads.
    const { code, message, cause, context } = error;
    throw new IsthmusError(code, message, { cause, context: { ...context, dialed: `${host}:${port}` } });
  }
}
