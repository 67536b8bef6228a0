import type { Atom } from "@isthmus/etf";
import type { Clock } from "@isthmus/wire";

/** How long after the start a node may take to connect and answer, before another takes its signals. */
const START_MS = 1000;

/** What the bridge has yet to find out about a cluster that it has just joined. */
export interface OpenDials {
  /** The nodes whose first dial has neither succeeded nor failed. */
  readonly nodes: readonly Atom[];
  /** Whether discovery may still name more nodes. */
  readonly isDiscovering: boolean;
}

const NONE: OpenDials = { nodes: [], isDiscovering: false };

/** The first second of the bridge's node in a cluster (see `router/targets/start-wait.ts`). */
export class FirstDials {
  readonly #clock: Clock;
  #endsAt: number | undefined;
  #read: () => OpenDials = () => NONE;
  #open: OpenDials | undefined;
  #nextChange: Promise<void> | undefined;
  #onChange: (() => void) | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  begin(read: () => OpenDials = () => NONE): void {
    this.#endsAt = this.#clock.now() + START_MS;
    this.#read = read;
    this.changed();
  }

  get isStarting(): boolean {
    if (this.#endsAt !== undefined && this.#clock.now() >= this.#endsAt) this.#endsAt = undefined;
    return this.#endsAt !== undefined;
  }

  get open(): OpenDials {
    if (!this.isStarting) return NONE;
    this.#open ??= this.#read();
    return this.#open;
  }

  /** Must be called when a dial has ended, or a node or discovery has answered. */
  changed(): void {
    this.#open = undefined;
    this.#onChange?.();
  }

  /** Resolves at the next change, or when the second is over. */
  nextChange(): Promise<void> {
    this.#nextChange ??= new Promise((resolve) => {
      const timer = this.#clock.after(Math.max(1, (this.#endsAt ?? 0) - this.#clock.now()), () =>
        this.changed(),
      );
      this.#onChange = () => {
        timer.cancel();
        this.#nextChange = this.#onChange = undefined;
        resolve();
      };
    });
    return this.#nextChange;
  }
}
