// A node accepts connections before its applications have started, and stays connected while the applications stop. For
// a registered name we can check whether the server is running, but there is no such check for a function. The bridge
// therefore polls `init:get_status/0` on the nodes that run functions.

import type { Connection, HiddenNode } from "@isthmus/core";
import { type Atom, atom, type Term, Tuple } from "@isthmus/etf";
import { type Clock, isIsthmusError, type Timer } from "@isthmus/wire";
import type { NodeChoice } from "./node-choice.ts";

/**
 * The polling interval while functions are being called. To limit the load, the interval grows in proportion once there
 * are more than `NODES_AT_ONCE` nodes.
 */
const BUSY_MS = 100;
const NODES_AT_ONCE = 20;
/** After `BUSY_TURNS` intervals without a function call, started nodes are polled only every `IDLE_TURNS` intervals. */
const IDLE_TURNS = 10;
const BUSY_TURNS = 100;
/**
 * After this long, a node counts as started whatever it reports. A node that runs a script reports `starting` forever.
 */
const MAX_STARTING_MS = 60_000;
const TIMEOUT_MS = 60_000;

const STARTING = atom("starting");
const STOPPING = atom("stopping");

export type BootPhase = "starting" | "started" | "stopping";

interface Polled {
  readonly connection: Connection;
  readonly connectedAt: number;
  /** Undefined until the first poll is sent. Between that poll and the first answer, the phase is `starting`. */
  phase: BootPhase | undefined;
  /**
   * Whether the node may be polled now. False while a request is in flight, and always false if the node has no `init`
   * module.
   */
  mayAsk: boolean;
}

/** Tracks which nodes of one cluster are starting or stopping. */
export class BootPhases {
  readonly #node: () => HiddenNode;
  readonly #clock: Clock;
  readonly #polled = new Map<Atom, Polled>();
  /** The nodes to poll, by the cluster that calls their functions. */
  readonly #wanted = new Map<string, readonly NodeChoice[]>();
  #timer: Timer | undefined;
  #turn = 0;
  #usedAtTurn = -BUSY_TURNS;

  /** @param node the bridge's own node in the cluster */
  constructor(node: () => HiddenNode, clock: Clock) {
    this.#node = node;
    this.#clock = clock;
  }

  /**
   * Returns a node's boot phase. Nodes that are never polled, such as non-BEAM nodes and other bridges, count as
   * started.
   */
  of(node: Atom): BootPhase {
    return this.#polled.get(node)?.phase ?? "started";
  }

  /** Records a function call. Nodes are polled more often while functions are being called. */
  used(): void {
    this.#usedAtTurn = this.#turn;
  }

  /** Sets the nodes that run functions for the cluster `from`. */
  want(from: string, choices: readonly NodeChoice[]): void {
    if (choices.length === 0) this.#wanted.delete(from);
    else this.#wanted.set(from, choices);
    this.#poll();
  }

  up(connection: Connection): void {
    if (!connection.isBeam || connection.peerIsBridge) return;
    const connectedAt = this.#clock.now();
    this.#polled.set(connection.peer, { connection, connectedAt, phase: undefined, mayAsk: true });
    this.#poll();
  }

  down(connection: Connection): void {
    if (this.#polled.get(connection.peer)?.connection === connection) this.#polled.delete(connection.peer);
    if (this.#polled.size === 0) this.#timer?.cancel();
  }

  #poll(): void {
    this.#timer?.cancel();
    if (this.#polled.size === 0 || this.#wanted.size === 0) return;
    const nodes = new Set([...this.#wanted.values()].flat().flatMap((choice) => choice.nodes));
    const isDue = ++this.#turn % IDLE_TURNS === 0 || this.#turn - this.#usedAtTurn < BUSY_TURNS;
    for (const node of nodes) {
      const polled = this.#polled.get(node);
      if (polled?.mayAsk === true && (isDue || polled.phase !== "started")) void this.#ask(polled);
    }
    const interval = BUSY_MS * Math.max(1, Math.ceil(nodes.size / NODES_AT_ONCE));
    this.#timer = this.#clock.after(interval, () => this.#poll());
  }

  async #ask(polled: Polled): Promise<void> {
    const { peer, closeReason } = polled.connection;
    if (closeReason !== undefined) return;
    polled.mayAsk = false;
    polled.phase ??= "starting";
    try {
      const { erpc } = this.#node().processes;
      const status = await erpc.call(peer, "init", "get_status", [], { timeoutMs: TIMEOUT_MS });
      polled.phase = phaseOf(status, this.#clock.now() - polled.connectedAt);
      polled.mayAsk = true;
    } catch (error) {
      // A node without `init:get_status/0`, such as one written in Node.js, has no boot phases.
      if (hasNoInit(error)) polled.phase = "started";
      else polled.mayAsk = true;
    }
  }
}

function phaseOf(status: Term, connectedMs: number): BootPhase {
  const phase = status instanceof Tuple ? status.elements[0] : undefined;
  if (phase === STOPPING) return "stopping";
  return phase === STARTING && connectedMs < MAX_STARTING_MS ? "starting" : "started";
}

/**
 * Whether the call raised an error such as `undef`, which means that the node has no `init` module. An exit does not
 * count, because a stopping BEAM may kill the process that runs the call.
 */
function hasNoInit(error: unknown): boolean {
  return isIsthmusError(error) && error.code === "RPC_FAILED" && error.context["class"] === "error";
}
