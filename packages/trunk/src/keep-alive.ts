import type { Clock, IsthmusError, Timer } from "@isthmus/wire";
import { trunkError } from "./errors.ts";
import type { TrunkLimits } from "./limits.ts";

/** Pings a peer at intervals, and reports when it is silent for too long. */
export class KeepAlive {
  readonly #clock: Clock;
  readonly #limits: TrunkLimits;
  readonly #ping: () => void;
  readonly #silent: (reason: IsthmusError) => void;
  #active = true;
  #silentMs = 0;
  #dueAt = 0;
  #timer: Timer | undefined;

  /** @param silent called when nothing has arrived for `silenceMs`. No more pings are sent after that. */
  constructor(clock: Clock, limits: TrunkLimits, ping: () => void, silent: (reason: IsthmusError) => void) {
    this.#clock = clock;
    this.#limits = limits;
    this.#ping = ping;
    this.#silent = silent;
  }

  start(): void {
    this.#active = true;
    this.#silentMs = 0;
    this.#schedule();
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** Call this whenever a message arrives from the peer. */
  received(): void {
    this.#active = true;
  }

  #schedule(): void {
    const { keepAliveMs } = this.#limits;
    this.#timer?.cancel();
    this.#dueAt = this.#clock.now() + keepAliveMs;
    this.#timer = this.#clock.after(keepAliveMs, () => this.#due());
  }

  #due(): void {
    const { keepAliveMs, silenceMs } = this.#limits;
    // If our own process was paused, it could not receive anything, so the silence says nothing about the
    // peer.
    const stopped = this.#clock.now() - this.#dueAt > keepAliveMs;
    if (this.#active || stopped) this.#silentMs = 0;
    else this.#silentMs += keepAliveMs;
    this.#active = false;
    if (this.#silentMs < silenceMs) {
      this.#schedule();
      this.#ping();
      return;
    }
    this.#silent(
      trunkError("TRUNK_SILENT", `The remote site has been silent for ${this.#silentMs} ms.`, {
        context: { silentMs: this.#silentMs },
      }),
    );
  }
}
