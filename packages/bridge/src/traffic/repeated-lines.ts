import type { Clock, Timer } from "@isthmus/wire";

/** After a line has been logged, identical ones are only counted for this long. */
const REPEAT_MS = 30_000;
/** A peer can make up names, so the number and the total length of the remembered lines are limited. */
const MAX_LINES = 1000;
const MAX_CHARACTERS = 500_000;

/** A line that has been logged, and the number of identical ones since then. */
interface Window {
  readonly write: (repeated: number) => void;
  readonly ends: number;
  repeated: number;
}

/** Logs each distinct line once, and then once more with the number of its repetitions. */
export class RepeatedLines {
  readonly #clock: Clock;
  /** The open windows, oldest first. */
  readonly #windows = new Map<string, Window>();
  #characters = 0;
  #timer: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @param line is equal for identical lines, and has all of their text that a peer has chosen */
  add(line: string, write: Window["write"]): void {
    const open = this.#windows.get(line);
    if (open !== undefined) {
      open.repeated++;
      return;
    }

    for (const [oldest, window] of this.#windows) {
      if (this.#windows.size < MAX_LINES && this.#characters + line.length <= MAX_CHARACTERS) break;
      this.#end(oldest, window);
    }
    const ends = this.#clock.now() + REPEAT_MS;
    this.#windows.set(line, { write, ends, repeated: 0 });
    this.#characters += line.length;
    this.#timer ??= this.#clock.after(REPEAT_MS, () => this.#endUntil(ends));
    write(0);
  }

  /** Writes the counts that are still pending. */
  close(): void {
    this.#endUntil(Number.POSITIVE_INFINITY);
  }

  #endUntil(until: number): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    for (const [line, window] of this.#windows) {
      if (window.ends > until) {
        // Windows that end within a second of each other share a timer.
        const next = window.ends + 1000;
        this.#timer = this.#clock.after(next - this.#clock.now(), () => this.#endUntil(next));
        return;
      }
      this.#end(line, window);
    }
  }

  #end(line: string, { write, repeated }: Window): void {
    this.#windows.delete(line);
    this.#characters -= line.length;
    if (repeated > 0) write(repeated);
  }
}
