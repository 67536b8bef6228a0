import type { Atom } from "@isthmus/etf";
import type { Clock, IsthmusError, Logger } from "@isthmus/wire";
import type { Connection } from "../net/connection.ts";

/** The parts of a node that its processes depend on. */
export interface ProcessContext {
  /** The node's name. It changes when a node with a dynamic name is assigned a new one. */
  readonly self: Atom;
  /** The creation in all our pids, ports and references. */
  readonly creation: number;
  readonly clock: Clock;
  readonly logger: Logger;
  /** See `NodeOptions.showValuesInErrors`. */
  readonly showValuesInErrors?: boolean | undefined;
  /** The open connection to `node`. */
  connection(node: Atom): Connection | undefined;
  /**
   * Connects to `node` if necessary, then calls `run` with the connection, or with the error. Calls for one
   * node run in order.
   */
  whenConnected(
    node: Atom,
    run: (connection: Connection | undefined, error: IsthmusError | undefined) => void,
  ): void;
}
