import type { Clock, IsthmusError, Logger } from "@isthmus/wire";

/** Where a node listens. */
export interface Endpoint {
  /** @default the host in its name */
  readonly host?: string | undefined;
  /** @default the answer of epmd at that host */
  readonly port?: number | undefined;
}

/** Endpoints by node name, for the nodes whose address or port the source knows. */
export type Endpoints = Readonly<Record<string, Endpoint>>;

/**
 * What a strategy reports: the nodes, or the reason why it could not find them. The list is complete unless it is marked
 * `partial`.
 */
export type Discovery =
  | {
      readonly ok: true;
      readonly nodes: readonly string[];
      readonly partial?: boolean;
      readonly endpoints?: Endpoints;
    }
  | { readonly ok: false; readonly error: IsthmusError };

/** What a running strategy may use. */
export interface StrategyContext {
  /** Our own node name, `name@host`. A strategy may report it; it is never dialed. */
  readonly self: string;
  /**
   * Reports what is known now, at any time and any number of times. Calls after the abort of `signal` are ignored. A
   * failure removes no node: the last good answer stays valid.
   */
  report(discovery: Discovery): void;
  readonly logger: Logger;
  /** The clock for all delays, so that tests need not wait. */
  readonly clock: Clock;
  /** Aborted when the strategy must stop. */
  readonly signal: AbortSignal;
  /** Whether to behave as libcluster where it differs, such as an empty list instead of a failure. */
  readonly compat: boolean;
  /** Whether connections stay open whatever is reported. If so, a strategy need not repeat nodes when in doubt. @default false */
  readonly keepsConnections?: boolean;
  /** Port of the nodes' epmds. @default `ERL_EPMD_PORT` of the environment, or 4369 */
  readonly epmdPort?: number | undefined;
  /** Whether the strategy must not announce our node, as in a dry run. @default false */
  readonly passive?: boolean;
}

/** A source of node names. `start` is called once; `refresh` and `stop` any number of times after it. */
export interface Strategy {
  /** Whether its nodes come from its options, so that even an empty answer can be trusted. @default false */
  readonly isFixed?: boolean | undefined;
  /** Starts discovery. An error or a rejection counts as a failed discovery. */
  start(context: StrategyContext): void | Promise<void>;
  /** Asks the source now. */
  refresh?(): void;
  /** Our node is about to leave: stops announcing it, and deregisters it. */
  drain?(): void;
  /** Stops everything that was started. */
  stop(): Promise<void>;
}

/** The functions that connect nodes: libcluster's `connect`, `disconnect` and `list_nodes`. */
export interface ClusterHooks {
  /** Our own node name, which is never dialed. */
  readonly self: string;
  /** See {@link StrategyContext.epmdPort}. */
  readonly epmdPort?: number | undefined;
  /**
   * Rejects when there is no connection. Resolves at once for a connected node. `signal` is aborted when the connection
   * is not needed any more. `endpoint` is given if discovery knows it.
   */
  connect(node: string, signal: AbortSignal, endpoint?: Endpoint): Promise<void>;
  /** Rejects when the node stays connected; the next round retries. */
  disconnect(node: string): Promise<void>;
  /** All connected nodes, including hidden ones. Called in each round; must not throw. */
  listNodes(): readonly string[];
  /**
   * Whether a connected node answers. A node that discovery does not name any more is asked once, and disconnected if it does not.
   * Without it the connection itself must notice.
   */
  answers?(node: string): Promise<boolean>;
  /**
   * Calls `listener` for each new connection, whichever side dialed. Without it the next round detects the connection.
   * @returns a function that unsubscribes
   */
  onNodeUp?(listener: (node: string) => void): () => void;
  /**
   * Calls `listener` for each lost connection, also for one that is replaced at once. Without it the next round detects
   * the loss.
   * @returns a function that unsubscribes
   */
  onNodeDown?(listener: (node: string, reason?: IsthmusError) => void): () => void;
}
