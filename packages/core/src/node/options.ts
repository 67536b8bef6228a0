import type { Cookie, TlsSide } from "@isthmus/dist-handshake";
import type { NodeResolver } from "@isthmus/epmd-client";
import type { Clock, IsthmusError, Logger } from "@isthmus/wire";
import type { ProcessTableOptions } from "../calls/process-table.ts";
import type { Signal } from "../channel/signal.ts";
import type { Connection, ConnectionLimits } from "../net/connection.ts";

/** Distribution over TLS, as `-proto_dist inet_tls` does it. */
export interface NodeTls {
  /** For outgoing connections. */
  readonly dial: TlsSide;
  /** For incoming connections. Requires a certificate. */
  readonly accept: TlsSide;
  /**
   * Whether the certificate of an incoming node must be for the host in its name. Otherwise a node with any certificate
   * and the cookie can use any name. @default false, as OTP without an allow list
   */
  readonly checkNames?: boolean;
}

/**
 * Receives every signal before the node does, for instance a bridge. All calls are synchronous and on the message path:
 * do not throw, and avoid promises and copies.
 */
export interface SignalRouter {
  /** @returns true when the signal was handled; false passes it to the node's own processes */
  route(connection: Connection, signal: Signal): boolean;
  /** A node is connected; no signal has been received yet. */
  up(connection: Connection): void;
  /** The connection is closed. Nothing more can be sent or received on it. */
  down(connection: Connection, reason: IsthmusError): void;
  /** The peer reads again, after {@link Connection.blocked} was true. */
  writable(connection: Connection): void;
}

/**
 * A name that another node assigns, as for `erl -sname undefined`. When the connection with that node is lost, the name is, too: other
 * connections are closed, and the next node that we connect to assigns another name.
 */
export interface DynamicName {
  /** The node that assigns the name, `name@host`. */
  readonly from: string;
  /** The part after `@` of our name. @default the host part of `from` */
  readonly host?: string;
}

/** A node's name and cookie, how it connects to others, and its limits. */
export interface NodeOptions {
  /**
   * The node name, `name@host`. A host with a dot makes a long name; all nodes of a cluster must use the same kind. Or
   * a node that assigns the name when we connect to it (dynamic node name): then other nodes cannot connect to us, and
   * `listen`, `epmd` and `creation` do not apply.
   */
  readonly name: string | DynamicName;
  /**
   * The cluster's cookie: a string, a {@link Cookie}, several (the first is used to connect, all are accepted, so that
   * you can change the cookie node by node), or a function of the peer's name.
   */
  readonly cookie: string | Cookie | readonly Cookie[] | ((peer: string) => readonly Cookie[]);
  /** Where to listen; `false` if no node needs to connect to this one. @default all addresses, any free port */
  readonly listen?: { readonly host?: string; readonly port?: number } | false;
  /**
   * The epmd to register with; `false` for none (peers then need a static port). @default 127.0.0.1, `ERL_EPMD_PORT` or
   * 4369
   */
  readonly epmd?: { readonly host?: string; readonly port?: number } | false;
  /** How to find the ports of other nodes. @default epmd on the node's host, on the same epmd port */
  readonly resolver?: NodeResolver;
  /**
   * Which nodes may connect; others get `not_allowed`. Return undefined to refuse a node without a warning in the log.
   * @default all that know the cookie
   */
  readonly allow?: (peer: string) => boolean | undefined;
  /**
   * Called when a node that we connect to still has a connection with our name. True replaces that one, false keeps it, and
   * the attempt fails with `HANDSHAKE_ALREADY_CONNECTED`.
   * @default replaces it unless another living node has our name: then the attempt fails with `NODE_NAME_TAKEN`
   */
  readonly replaces?: (peer: string) => boolean;
  readonly tls?: NodeTls;
  /**
   * `net_ticktime`, in seconds: a peer that is silent for this long counts as down. Must be the same on all nodes.
   * @default 60
   */
  readonly tickTimeSeconds?: number;
  /** `net_tickintensity`: number of ticks in that time. 4 to 1000. @default 4 */
  readonly tickIntensity?: number;
  /** Time limit of each connection step in milliseconds. @default 7000 */
  readonly setupTimeoutMs?: number;
  /** Creation of the node when epmd does not assign one. 4 to 2^32-1. @default random */
  readonly creation?: number;
  /**
   * Capability flags to announce. `PUBLISHED` makes the node visible; it needs a `router` that answers `global` of the other nodes.
   * @default all that this node supports
   */
  readonly flags?: bigint;
  readonly limits?: Partial<ConnectionLimits>;
  /** The limit for unauthenticated incoming connections. Beyond it, the oldest is closed. @default 128 */
  readonly maxPendingHandshakes?: number;
  /**
   * The limit for concurrent outgoing connection attempts, which a peer can trigger with a request whose answer goes to a third
   * node. Beyond it, signals fail with `NO_CONNECTION`. It does not apply to `connect`. @default 1000
   */
  readonly maxDialling?: number;
  /** Operations that wait for one node to be connected. @default 10000 */
  readonly maxQueuedPerNode?: number;
  /** Limits of local processes, and the output of remote functions. */
  readonly processes?: ProcessTableOptions;
  /**
   * Whether error messages contain the strings and numbers in a term, such as the exit reason of a failed call. By default they
   * show only its shape, because messages end up in logs and HTTP responses. `error.context.reason` always has the whole term.
   * @default false
   */
  readonly showValuesInErrors?: boolean;
  readonly router?: SignalRouter;
  /** @default warnings and errors go to stderr */
  readonly logger?: Logger;
  readonly clock?: Clock;
}
