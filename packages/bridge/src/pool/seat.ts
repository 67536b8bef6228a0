// A broadcast must cross exactly once, so only one bridge of a pool may announce a set of groups to a given node. That bridge holds
// the *seat* there: a registered name on a process that sleeps forever and is linked to the bridge. `erlang:register/2` picks the
// winner, and the other bridges monitor the name. A lost connection ends the sleeper and makes `pg` drop the holder's members at the
// same moment, so two bridges never hold a seat at once.
//
// Withdrawing the members before giving up the seat would lose broadcasts, and the other order would duplicate them. So the holder
// leaves its members in place, and ends its sleeper with the reason `{handover, ScopePid}`. The successor then removes those members
// and announces its own in a single write.

import type { PgScope, Process } from "@isthmus/core";
import { type Atom, atom, Pid, type Term, Tuple, tuple } from "@isthmus/etf";
import { type Clock, pause } from "@isthmus/wire";
import type { ListedNode } from "./listed-node.ts";

const HANDOVER = atom("handover");
/** How long the old holder waits for a successor, and how often it looks. */
const SUCCESSOR_MS = 1000;
const LOOK_MS = 50;
/** The time that a successor gets to replace our members. After it we withdraw them ourselves. */
const SWAP_MS = 500;
/** Keeps a node that ends every sleeper or fails every claim from causing a busy loop. */
const CLAIMS_PER_ROUND = 3;

/** What the seats for one set of groups share. */
export interface SeatContext {
  /** The name to register. */
  readonly name: Atom;
  /** The process of the bridge that the sleepers are linked to. It traps exits. */
  readonly process: Process;
  /** Announces the groups. It must hide them from a node unless {@link Seat.isHeld}. */
  readonly scope: PgScope;
  readonly clock: Clock;
  spawnSleeper(node: Atom, onExit: () => void): Promise<Pid>;
  wants(node: ListedNode): boolean;
  onChange(): void;
}

/** One seat on one node. */
export class Seat {
  readonly #node: ListedNode;
  readonly #context: SeatContext;
  #state: "idle" | "claiming" | "waiting" | "held" | "handing over" = "idle";
  /** It is started before the seat is free, which saves a round trip when the holder crashes. */
  #sleeper: Pid | undefined;
  #claims = 0;

  constructor(node: ListedNode, context: SeatContext) {
    this.#node = node;
    this.#context = context;
  }

  get isHeld(): boolean {
    return this.#state === "held" && this.#isOpen;
  }

  /** Whether the node may send broadcasts to this bridge, now or in a moment. */
  get isInUse(): boolean {
    return this.#state !== "idle" && this.#state !== "waiting" && this.#isOpen;
  }

  get #isOpen(): boolean {
    return this.#node.isOpen && this.#context.process.alive;
  }

  round(): void {
    this.#claims = 0;
    this.update();
  }

  /**
   * Claims the seat or hands it over, depending on whether we want it now.
   * @param predecessor the scope process of a bridge that has just handed the seat over
   */
  update(predecessor?: Pid): void {
    if (!this.#isOpen) return;
    const isWanted = this.#context.wants(this.#node);
    if (this.#state === "held" && !isWanted) void this.#handOver(this.#sleeper!);
    else if (this.#state === "idle" && isWanted && this.#claims++ < CLAIMS_PER_ROUND)
      void this.#claim(predecessor);
  }

  async #claim(predecessor: Pid | undefined): Promise<void> {
    const { name, scope, spawnSleeper, onChange } = this.#context;
    this.#state = "claiming";
    try {
      this.#sleeper ??= await spawnSleeper(this.#node.name, () => this.#sleeperEnded());
      await this.#node.call("erlang", "register", [name, this.#sleeper]);
    } catch {
      return this.#wait();
    }
    if (this.#sleeper === undefined || !this.#isOpen) return this.#wait();
    this.#state = "held";
    scope.refresh(this.#node.name, predecessor);
    onChange();
    this.update();
  }

  /** Waits until the seat is free. */
  #wait(): void {
    if (!this.#isOpen) return;
    const { name, process, onChange } = this.#context;
    this.#state = "waiting";
    const onDown = ({ reason }: { readonly reason: Term }): void => {
      this.#state = "idle";
      this.update(this.#predecessorIn(reason));
    };
    process.monitor({ name, node: this.#node.name }, { onDown });
    onChange();
  }

  /** Any process can write an exit reason. Removing the members of a scope that still sends changes would crash the node's `pg`. */
  #predecessorIn(reason: Term): Pid | undefined {
    const [tag, pid] = reason instanceof Tuple ? reason.elements : [];
    return tag === HANDOVER && pid instanceof Pid && this.#node.bridges.has(pid.node) ? pid : undefined;
  }

  #sleeperEnded(): void {
    this.#sleeper = undefined;
    if (this.#state === "held") this.#withdraw();
  }

  async #handOver(sleeper: Pid): Promise<void> {
    const { process, scope, clock } = this.#context;
    this.#state = "handing over";
    scope.freeze(this.#node.name);
    process.exitOther(sleeper, tuple(HANDOVER, scope.process.pid));
    await this.#successor(sleeper).catch(() => undefined);
    await pause(clock, SWAP_MS);
    this.#withdraw();
  }

  /** Resolves when another bridge has the seat, or none is likely to take it. */
  async #successor(sleeper: Pid): Promise<void> {
    const { name, clock } = this.#context;
    const deadline = clock.now() + SUCCESSOR_MS;
    while (clock.now() < deadline && [...this.#node.bridges.values()].some((other) => !other.isStopping)) {
      const holder = await this.#node.call("erlang", "whereis", [name], Math.ceil(deadline - clock.now()));
      if (holder instanceof Pid && (holder.id !== sleeper.id || holder.serial !== sleeper.serial)) return;
      await pause(clock, LOOK_MS);
    }
  }

  #withdraw(): void {
    this.#state = "idle";
    if (!this.#isOpen) return;
    this.#context.scope.refresh(this.#node.name);
    this.#context.onChange();
  }
}
