import type { Connection } from "@isthmus/core";

/**
 * This is `ConnectionState`, whose file adds the members. Most parts of that class need `stateOf` themselves, so
 * importing the class here would make a cycle.
 */
// biome-ignore lint/suspicious/noEmptyInterface: see above
export interface State {}

/** The bridge's state for a connection. `Router.up` creates it before the first signal, and it outlasts the connection's close. */
export function stateOf(connection: Connection): State {
  return connection.routerState as State;
}
