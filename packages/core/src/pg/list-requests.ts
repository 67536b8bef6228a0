// A scope answers every `discover` with its whole list, which can have megabytes. If we asked again merely
// because the answer is late, a slow line or a busy reader would get ever more lists and never catch up. So
// we remember each request until its list has been read.
//
// A list that exceeds the connection's limits never arrives. Its request stays open until the limits are set
// again, which a bridge does in every reload.

import type { Atom, Pid, Reference } from "@isthmus/etf";
import type { Connection } from "../net/connection.ts";
import type { Process } from "../process/process.ts";
import { discover } from "./messages.ts";

interface Request {
  /** The connection's {@link Connection.limitsRevision} when we asked. */
  readonly limitsRevision: number;
  readonly monitor: Reference | undefined;
}

/** The requests of one scope that other nodes have not answered yet. */
export class ListRequests {
  readonly #process: Process;
  readonly #scope: Atom;
  readonly #open = new Map<Atom, Request>();
  /** The connections on which we have looked for the scope before. */
  readonly #searched = new WeakSet<Connection>();

  constructor(process: Process, scope: Atom) {
    this.#process = process;
    this.#scope = scope;
  }

  has({ peer }: Connection): boolean {
    return this.#open.has(peer);
  }

  /** Whether a request is still open although the connection's limits have been set again since. */
  isOutdated({ peer, limitsRevision }: Connection): boolean {
    const request = this.#open.get(peer);
    return request !== undefined && request.limitsRevision !== limitsRevision;
  }

  /**
   * Asks a known scope process. The caller must {@link ListRequests.end} the request if that process exits.
   */
  ask(connection: Connection, peer: Pid, version: number): void {
    this.#remember(connection, undefined);
    this.#process.send(peer, discover(this.#process.pid, version));
  }

  /**
   * Asks a node that may not run the scope. A monitor tells us if the first request finds nobody. Later
   * requests need none, because a scope that has only just started has a short list.
   */
  search(connection: Connection): void {
    const { peer: node, isBeam, peerIsBridge } = connection;
    const address = { name: this.#scope, node };
    const isFirst = !this.#searched.has(connection) || this.has(connection);
    this.#searched.add(connection);
    // Only a BEAM is sure to answer the monitor, and a bridge would take it for the monitor of an exported
    // name.
    if (isFirst && isBeam && !peerIsBridge)
      this.#remember(connection, this.#process.monitor(address, { onDown: () => this.#open.delete(node) }));
    this.#process.send(address, discover(this.#process.pid, 0));
  }

  end(node: Atom): void {
    const monitor = this.#open.get(node)?.monitor;
    this.#open.delete(node);
    if (monitor !== undefined && this.#process.alive) this.#process.demonitor(monitor);
  }

  #remember({ peer, limitsRevision }: Connection, monitor: Reference | undefined): void {
    this.end(peer);
    this.#open.set(peer, { limitsRevision, monitor });
  }
}
