// A process prints and logs through its group leader. If that were a process of ours, as with `:erpc`, the
// lines of a called function would be missing from its node's log. So we give it the node's own `user`, as a
// bridge does.

import { performance } from "node:perf_hooks";
import type { CallOptions, HiddenNode } from "@isthmus/core";
import { DEFAULT_CALL_TIMEOUT_MS } from "@isthmus/core/internal";
import { type Atom, atom, Pid } from "@isthmus/etf";
import { IsthmusError } from "@isthmus/wire";
import { TIMED_OUT, within } from "@isthmus/wire/internal";
import { remaining } from "../options.ts";

const USER = atom("user");

/** Undefined stands for our own group leader. */
type Leader = Pid | undefined;

export class GroupLeaders {
  readonly #node: HiddenNode;
  /** By connection. */
  readonly #known = new WeakMap<object, Leader | Promise<Leader>>();

  constructor(node: HiddenNode) {
    this.#node = node;
  }

  /** Returns a node's group leader, or a promise while the node is being asked on this connection. */
  of(node: Atom): Leader | Promise<Leader> {
    const connection = this.#node.connection(node);
    if (connection === undefined || connection.peerIsBridge) return undefined;
    if (this.#known.has(connection)) return this.#known.get(connection);

    // A node has no `user` if it is not a BEAM, or was started with `-nouser`.
    const learn = (answer: unknown): Leader => {
      const leader = answer instanceof Pid ? answer : undefined;
      this.#known.set(connection, leader);
      return leader;
    };
    const asked = this.#node.processes.erpc
      .call(node, "erlang", "whereis", [USER], { timeoutMs: Number.POSITIVE_INFINITY })
      .then(learn, learn);
    this.#known.set(connection, asked);
    return asked;
  }

  /**
   * Runs `call` with the node's group leader among its options.
   * @throws IsthmusError `CALL_TIMEOUT` if the node does not name its group leader in time
   */
  run<T>(node: Atom, options: CallOptions, call: (options: CallOptions) => Promise<T>): Promise<T> {
    const groupLeader = this.of(node);
    if (groupLeader instanceof Promise) return this.#runLater(node, options, call);
    return call(groupLeader === undefined ? options : { ...options, groupLeader });
  }

  async #runLater<T>(
    node: Atom,
    options: CallOptions,
    call: (options: CallOptions) => Promise<T>,
  ): Promise<T> {
    const { timeoutMs = DEFAULT_CALL_TIMEOUT_MS, signal } = options;
    const started = performance.now();
    const connection = this.#node.connection(node);
    if ((await within(timeoutMs, Promise.resolve(this.of(node)), signal)) === TIMED_OUT) {
      const text = `${node.text} has not answered within ${timeoutMs} ms, so the node may be frozen or unreachable. Check the node and the network, or raise timeoutMs.`;
      throw new IsthmusError("CALL_TIMEOUT", text, { context: { timeoutMs } });
    }

    if (connection?.closeReason === undefined) return this.run(node, remaining(options, started), call);
    const text = `The connection to ${node.text} closed before the call was sent. Try again.`;
    throw new IsthmusError("NO_CONNECTION", text, { cause: connection.closeReason });
  }
}
