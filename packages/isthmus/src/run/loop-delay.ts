// Notices that the bridge lacks CPU time. It would otherwise see only slow and abandoned calls, and blame
// their nodes.

import type { Clock, Timer } from "@isthmus/wire";

const TICK_MS = 250;
/** `IsthmusBusy` has the same threshold. */
const LATE_MS = 200;
/** A single stall is no lack of CPU time. A large reload causes one, and so does a laptop that sleeps. */
const STALLING = { withinMs: 20_000, count: 3, totalMs: 2000 };

export class LoopDelay {
  readonly #clock: Clock;
  #stalls: { readonly at: number; readonly ms: number }[] = [];
  #timer: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#wait();
  }

  /** The longest recent delay of the event loop, but only while the loop keeps stalling. */
  get delayMs(): number | undefined {
    const delays = this.#recent().map(({ ms }) => ms);
    const total = delays.reduce((sum, ms) => sum + ms, 0);
    return delays.length >= STALLING.count && total >= STALLING.totalMs
      ? Math.round(Math.max(...delays))
      : undefined;
  }

  close(): void {
    this.#timer?.cancel();
  }

  #recent() {
    return this.#stalls.filter(({ at }) => this.#clock.now() - at < STALLING.withinMs);
  }

  #wait(): void {
    const due = this.#clock.now() + TICK_MS;
    this.#timer = this.#clock.after(TICK_MS, () => {
      const at = this.#clock.now();
      if (at - due > LATE_MS) this.#stalls = [...this.#recent(), { at, ms: at - due }];
      this.#wait();
    });
  }
}
