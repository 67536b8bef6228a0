// Times the barriers and questions that the bridge sends to a node anyway. They wait behind everything else
// on the connection, so they take as long as an answer needs to reach its caller there.

import type { Clock } from "@isthmus/wire";

/** How often {@link RoundTrips.check} is called. */
export const CHECK_MS = 5000;
const SLOW_MS = 2000;
/** The pings of `silence.ts` come more often than this, unless they are turned off. */
const STALE_MS = 15_000;

interface Trip {
  readonly sentAt: number;
}

/** The round trips of one connection. */
export class RoundTrips {
  readonly #clock: Clock;
  /** Oldest first. */
  readonly #pending = new Set<Trip>();
  #latestMs: number | undefined;
  #answeredAt: number;
  #checkedAt: number;
  /** When the first of the latest slow round trips began. Undefined after a quick one. */
  #slowSince: number | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#answeredAt = clock.now();
    this.#checkedAt = clock.now();
  }

  /** Starts timing a request. @returns what to call when it ends, with false if it got no answer */
  start(): (isAnswered: boolean) => void {
    const trip = { sentAt: this.#clock.now() };
    this.#pending.add(trip);
    return (isAnswered) => {
      if (isAnswered) this.#answered(trip);
      else this.#pending.delete(trip);
    };
  }

  /** The latest round trip, or the age of an unanswered request if that is longer. */
  get ms(): number | undefined {
    const waitedMs = this.#waitedMs();
    return waitedMs > (this.#latestMs ?? SLOW_MS) ? waitedMs : this.#latestMs;
  }

  /** For how long every round trip is known to have taken over two seconds. */
  get slowForMs(): number {
    if (this.#hasStalled()) return 0;
    const waitedMs = this.#waitedMs();
    if (this.#slowSince === undefined) return waitedMs > SLOW_MS ? waitedMs : 0;
    return (waitedMs > SLOW_MS ? this.#clock.now() : this.#answeredAt) - this.#slowSince;
  }

  /** @returns whether nothing is being timed, although the last round trip was slow or is long past */
  check(): boolean {
    if (this.#hasStalled()) {
      this.#pending.clear();
      this.#slowSince = undefined;
    }
    this.#checkedAt = this.#clock.now();
    if (this.#pending.size > 0) return false;
    return this.#slowSince !== undefined || this.#checkedAt - this.#answeredAt >= STALE_MS;
  }

  /** A check is overdue if the bridge itself was suspended, which says nothing about the connection. */
  #hasStalled(): boolean {
    return this.#clock.now() - this.#checkedAt > CHECK_MS + SLOW_MS;
  }

  #waitedMs(): number {
    const [oldest] = this.#pending;
    return oldest === undefined ? 0 : this.#clock.now() - oldest.sentAt;
  }

  #answered(trip: Trip): void {
    if (!this.#pending.has(trip)) return;
    // An older request that is still unanswered waits for something other than the connection.
    for (const older of this.#pending) {
      this.#pending.delete(older);
      if (older === trip) break;
    }

    this.#answeredAt = this.#clock.now();
    this.#latestMs = this.#answeredAt - trip.sentAt;
    this.#slowSince = this.#latestMs > SLOW_MS ? (this.#slowSince ?? trip.sentAt) : undefined;
  }
}
