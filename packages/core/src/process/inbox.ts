import type { Term } from "@isthmus/etf";
import type { Clock } from "@isthmus/wire";
import { forCaller } from "../caller-errors.ts";
import { coreError } from "../errors.ts";
import type { Connection } from "../net/connection.ts";
import { Mailbox, type ReceiveOptions } from "./mailbox.ts";
import type { SpawnOptions } from "./process.ts";

/** The default for {@link SpawnOptions.mailboxLimit}. */
const DEFAULT_MAILBOX_LIMIT = 10_000;

export interface InboxOptions {
  readonly clock: Clock;
  /** Called with the seq_trace token of each received message, or with undefined if it has none. */
  readonly received: (token: Term | undefined) => void;
  /** Called when the process must exit because its mailbox is full. */
  readonly exit: () => void;
  /** Called when a message is dropped. It is not called again until the mailbox has been emptied. */
  readonly overflowed: (waiting: number) => void;
}

/** Wraps the mailbox of one process, and applies {@link SpawnOptions.mailboxOverflow} when it is full. */
export class Inbox {
  readonly #options: InboxOptions;
  readonly #mailbox: Mailbox;
  readonly #exits: boolean;
  /** Connections are paused while this many messages are waiting. */
  readonly #pauseAt: number;
  readonly #paused = new Set<Connection>();
  #reported = false;

  /** @throws IsthmusError `OPTION_INVALID` */
  constructor(settings: SpawnOptions, options: InboxOptions) {
    const limit = settings.mailboxLimit ?? DEFAULT_MAILBOX_LIMIT;
    if (!(limit >= 1)) throw coreError("OPTION_INVALID", `mailboxLimit must be 1 or more, not ${limit}.`);
    const pauses = settings.mailboxOverflow === "pause";
    this.#options = options;
    this.#mailbox = new Mailbox(options.clock, pauses ? Infinity : limit, options.received);
    this.#exits = settings.mailboxOverflow === "exit";
    this.#pauseAt = pauses ? limit : Infinity;
  }

  get size(): number {
    return this.#mailbox.size;
  }

  get dropped(): number {
    return this.#mailbox.dropped;
  }

  put(message: Term, token: Term | undefined, isRemote: boolean): void {
    if (this.#mailbox.put(message, token, isRemote)) return;
    if (this.#exits) this.#options.exit();
    else if (!this.#reported) {
      this.#reported = true;
      this.#options.overflowed(this.size);
    }
  }

  /** See {@link Mailbox.receive}. */
  async receive(options: ReceiveOptions): Promise<Term> {
    try {
      const message = await this.#mailbox.receive(options);
      if (this.size === 0) this.#reported = false;
      if (this.#paused.size > 0 && this.size <= this.#pauseAt / 2) this.#resume();
      return message;
    } catch (error) {
      throw forCaller(error, options?.signal);
    }
  }

  /**
   * Called after a message has arrived on `connection`. In "pause" mode, pauses that connection if the
   * mailbox is full.
   */
  applyBackpressure(connection: Connection): void {
    if (this.size < this.#pauseAt || this.#paused.has(connection)) return;
    this.#paused.add(connection);
    connection.pause();
  }

  /** Removes every message that `match` accepts. */
  remove(match: (message: Term) => boolean): void {
    this.#mailbox.remove(match);
  }

  /** Drops all messages and rejects all waiting receives. */
  close(error: unknown): void {
    this.#mailbox.close(error);
    this.#resume();
  }

  #resume(): void {
    for (const connection of this.#paused) connection.resume();
    this.#paused.clear();
  }
}
