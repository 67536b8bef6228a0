// Remembers who has been refused for a wrong cookie. Such a peer never connects, so nothing else would show
// that its calls fail. These peers have not authenticated, and can make up any number of names.

import type { Clock } from "@isthmus/wire";

/** A peer whose incoming handshakes have had a wrong cookie, and that has not connected since. */
export interface WrongCookie {
  readonly peer: string;
  readonly address: string | undefined;
  readonly count: number;
}

const MAX_PEERS = 20;
const MAX_NAME_LENGTH = 255;
/** A replaced pod never comes back under its name. */
const FORGET_MS = 15 * 60_000;

export class WrongCookies {
  readonly #clock: Clock;
  /** Oldest first. */
  readonly #peers = new Map<string, WrongCookie & { readonly at: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  refused(name: string, address: string | undefined): void {
    const peer = name.slice(0, MAX_NAME_LENGTH);
    const count = (this.list().find((one) => one.peer === peer)?.count ?? 0) + 1;
    this.#peers.delete(peer);
    this.#peers.set(peer, { peer, address, count, at: this.#clock.now() });
    if (this.#peers.size <= MAX_PEERS) return;

    // An address that makes up names displaces its own.
    const others = [...this.#peers.values()].slice(0, -1);
    this.#peers.delete((others.find((one) => one.address === address) ?? others[0]!).peer);
  }

  connected(name: string): void {
    for (const peer of this.#peers.keys()) if (programOf(peer) === programOf(name)) this.#peers.delete(peer);
  }

  /** Newest first. */
  list(): WrongCookie[] {
    for (const { peer, at } of this.#peers.values())
      if (this.#clock.now() - at >= FORGET_MS) this.#peers.delete(peer);
    return Array.from(this.#peers.values(), ({ peer, address, count }) => ({
      peer,
      address,
      count,
    })).reverse();
  }
}

/** A Node.js client has another number in its name once it has been restarted with the right cookie. */
function programOf(name: string): string {
  return name.replace(/^(remsh-js-.*)-\d+@/, "$1@");
}
