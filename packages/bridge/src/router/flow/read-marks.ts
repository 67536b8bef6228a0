// The operating system takes a connection's data in steps of megabytes, which on a slow line are several
// seconds apart. That looks like a receiver that has stopped. So we put marks between the data, which the
// receiver answers as it reads them.

import type { Connection } from "@isthmus/core";
import { BARRIER, type OwnMonitors } from "../own/own-monitors.ts";

/** A line of 4 Mbit/s carries this in half a second. */
const SPACING_BYTES = 256 * 1024;
/** Together they cover more than the operating systems of both ends can hold. */
const MAX_OPEN = 64;

/** Shows that one connection's node is reading. */
export class ReadMarks {
  answered = 0;
  readonly #connection: Connection;
  readonly #monitors: OwnMonitors;
  #sent = 0;
  #lastPosition = 0;

  constructor(connection: Connection, monitors: OwnMonitors) {
    this.#connection = connection;
    this.#monitors = monitors;
  }

  /** Call this after data has been written. */
  update(): void {
    const { sent, isBeam, closeReason } = this.#connection;
    if (sent - this.#lastPosition < SPACING_BYTES || this.#sent - this.answered >= MAX_OPEN) return;
    if (!isBeam || closeReason !== undefined) return;

    this.#lastPosition = sent;
    this.#sent++;
    // Unlike a barrier, a mark passes between the fragments of a large message.
    this.#monitors.monitor(BARRIER, () => void this.answered++);
  }
}
