import type { Connection } from "@isthmus/core";
import type { ConnectionState } from "./connection-state.ts";

/**
 * The bridge's state for a connection. `Router.up` creates it before the first signal, and it outlasts the
 * connection's close.
 */
export function stateOf(connection: Connection): ConnectionState {
  return connection.routerState as ConnectionState;
}
