// A stopping bridge announces its stop only for a moment. This tells whether we read a node's list often
// enough to be sure of seeing that, which we do not while the node or this bridge pauses.

/** How many round trips are remembered. The fastest of them counts as the distance to the node. */
const TRIPS = 8;

export class ListReadings {
  readonly #noticeMs: number;
  #askedAt = -Infinity;
  readonly #trips: number[] = [];
  #hadGap = true;

  /** @param noticeMs the shortest time for which a nearby node lists a bridge as stopping */
  constructor(noticeMs: number) {
    this.#noticeMs = noticeMs;
  }

  /** When we asked for the list that we have. The node may have read it at any time until it answered. */
  get askedAt(): number {
    return this.#askedAt;
  }

  record(askedAt: number, answeredAt: number): void {
    this.#trips.push(answeredAt - askedAt);
    if (this.#trips.length > TRIPS) this.#trips.shift();
    this.#hadGap = this.#isOverdue(answeredAt);
    this.#askedAt = askedAt;
  }

  /** Whether the list is current, and followed the previous one so closely that no stop fits between them. */
  isSteady(now: number): boolean {
    return !this.#hadGap && !this.#isOverdue(now);
  }

  /** A distant node is read less often, but a stopping bridge also waits longer for its confirmations. */
  #isOverdue(now: number): boolean {
    return now - this.#askedAt > this.#noticeMs + 2 * Math.min(...this.#trips);
  }
}
