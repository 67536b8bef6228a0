import { trunkError } from "../src/errors.ts";
import type { Wire, WireEvents } from "../src/wire.ts";

/** One end of a cable. */
class End implements Wire {
  readonly description: string;
  readonly certificateNames: readonly string[] | undefined;
  events: WireEvents | undefined;
  /** Messages in flight to the other end. */
  readonly sent: Buffer[] = [];
  closed = false;
  other!: End;

  constructor(description: string, certificateNames?: readonly string[]) {
    this.description = description;
    this.certificateNames = certificateNames;
  }

  send(message: Buffer): void {
    if (!this.closed) this.sent.push(message);
  }

  close(): void {
    this.closed = true;
    this.events = undefined;
  }

  /** Delivers the first message to the other end. */
  deliver(): boolean {
    const message = this.sent.shift();
    if (message === undefined) return false;
    this.other.events?.message(message);
    return true;
  }

  /** Drops the first message in flight. */
  drop(): void {
    this.sent.shift();
  }

  /** The connection is gone, and this end notices. */
  fail(): void {
    const { events } = this;
    this.events = undefined;
    this.closed = true;
    events?.closed(trunkError("TRUNK_BROKEN", "The cable was cut."));
  }
}

/** Two wires connected in memory. Messages are delivered only when the test asks for it. */
export class Cable {
  readonly dialing: End;
  readonly accepting: End;

  constructor(names: { readonly dialing?: readonly string[]; readonly accepting?: readonly string[] } = {}) {
    this.dialing = new End("dialing end", names.accepting);
    this.accepting = new End("accepting end", names.dialing);
    this.dialing.other = this.accepting;
    this.accepting.other = this.dialing;
  }

  /** Delivers the messages of both ends in turn until none is in flight. @returns whether there were any */
  settle(): boolean {
    let some = false;
    while ([this.dialing.deliver(), this.accepting.deliver()].includes(true)) some = true;
    // the other end notices that one was closed
    if (this.dialing.closed && !this.accepting.closed) this.accepting.fail();
    if (this.accepting.closed && !this.dialing.closed) this.dialing.fail();
    return some;
  }

  /** Drops everything in flight, and notifies both ends that the connection has ended. */
  cut(): void {
    this.dialing.sent.length = 0;
    this.accepting.sent.length = 0;
    this.dialing.fail();
    this.accepting.fail();
  }
}
