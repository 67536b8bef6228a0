// A node accepts connections before its applications have started, and stays connected while the applications
// stop. For a registered name we can check whether the server is running, but there is no such check for a
// function. The bridge therefore polls `init:get_status/0` on the nodes that run functions. It does so while
// there are no calls too, because the next call must not go to a node that has begun to stop meanwhile.

import { type Atom, atom, type Term, Tuple } from "@isthmus/etf";
import type { Clock } from "@isthmus/wire";
import { canAsk, type NodeWatcher } from "./node-watcher.ts";
import type { Poll } from "./rounds.ts";

/** The polling interval. To limit the bridge's load, it grows in proportion beyond `NODES_AT_ONCE` nodes. */
const POLL_MS = 100;
const NODES_AT_ONCE = 20;
/**
 * After this long, a node counts as started whatever it reports. A node that runs a script reports `starting`
 * forever.
 */
const MAX_STARTING_MS = 60_000;

const STARTING = atom("starting");
const STOPPING = atom("stopping");

export type BootPhase = "starting" | "started" | "stopping";

interface Polled {
  readonly watcher: NodeWatcher;
  readonly poll: Poll;
  /** Undefined until the node has answered. */
  phase: BootPhase | undefined;
}

/** Tracks which nodes of one cluster are starting or stopping. */
export class BootPhases {
  readonly #clock: Clock;
  readonly #onChange: () => void;
  readonly #polled = new Map<Atom, Polled>();

  constructor(clock: Clock, onChange: () => void) {
    this.#clock = clock;
    this.#onChange = onChange;
  }

  /** Nodes that are not polled, such as non-BEAM nodes and other bridges, count as started. */
  of(node: Atom): BootPhase {
    const polled = this.#polled.get(node);
    return polled === undefined ? "started" : (polled.phase ?? "starting");
  }

  /** Whether a node has yet to give its first answer. */
  isAsking(node: Atom): boolean {
    const polled = this.#polled.get(node);
    return polled !== undefined && polled.phase === undefined;
  }

  /** Starts polling a node, unless it is polled already. */
  add(watcher: NodeWatcher, connectedAt: number): void {
    const { peer } = watcher.connection;
    if (!canAsk(watcher.connection) || this.#polled.get(peer)?.watcher === watcher) return;
    let hasPhases = false;
    const poll = async (): Promise<void> => {
      watcher.every(POLL_MS * Math.ceil(this.#polled.size / NODES_AT_ONCE), poll);
      const answer = await watcher.ask("init", "get_status");
      hasPhases ||= answer.kind === "value";
      const before = polled.phase;
      if (answer.kind === "value") polled.phase = phaseOf(answer.value, this.#clock.now() - connectedAt);
      else if (!hasPhases && (await watcher.runsOtp()) === false) {
        // A node that does not run OTP, such as one written in Node.js, has no boot phases.
        watcher.every(undefined, poll);
        polled.phase = "started";
      }
      if (polled.phase !== before) this.#onChange();
    };
    const polled: Polled = { watcher, poll, phase: undefined };
    this.#polled.set(peer, polled);
    void poll();
  }

  remove(watcher: NodeWatcher): void {
    const polled = this.#polled.get(watcher.connection.peer);
    if (polled?.watcher !== watcher) return;
    watcher.every(undefined, polled.poll);
    this.#polled.delete(watcher.connection.peer);
  }
}

function phaseOf(status: Term, connectedMs: number): BootPhase {
  const phase = status instanceof Tuple ? status.elements[0] : undefined;
  if (phase === STOPPING) return "stopping";
  return phase === STARTING && connectedMs < MAX_STARTING_MS ? "starting" : "started";
}
