import { closeSync, constants, openSync } from "node:fs";
import { isatty } from "node:tty";
import sonic from "sonic-boom";

/**
 * The size of the buffer that holds log lines while the disk is full or the reader has stalled. Further lines
 * are dropped.
 */
const MAX_WAITING_BYTES = 2 ** 20;
const RETRY_MS = 1000;

/**
 * Writes the log of a long-running command. It never blocks, throws or ends the process. If the disk is full
 * or the reader has stalled, it buffers up to 1 MiB of lines and then drops the newest.
 */
export class LogOutput {
  readonly isTTY: boolean;
  readonly #stream: sonic.SonicBoom;
  readonly #reopened: number | undefined;
  readonly #onExit = (): void => this.#writeRest();
  #lost = 0;
  #reported = 0;
  #retry: NodeJS.Timeout | undefined;
  #isEnding = false;

  /**
   * @param fd must be non-blocking if it is a pipe or a socket. Node.js sets that mode when `process.stdout`
   * is first used
   * @param onLost called with the number of dropped lines, once the buffer has drained
   */
  constructor(fd: number, onLost: (lines: number) => void) {
    this.isTTY = isatty(fd);
    this.#reopened = this.isTTY ? reopened(fd) : undefined;
    this.#stream = new sonic.SonicBoom({
      fd: this.#reopened ?? fd,
      maxLength: MAX_WAITING_BYTES,
      // a stalled reader must not keep the process from exiting
      retryEAGAIN: () => !this.#isEnding,
    });
    this.#stream.on("drop", () => this.#lost++);
    this.#stream.on("error", () => this.#retryLater());
    this.#stream.on("drain", () => {
      const lines = this.#lost - this.#reported;
      this.#reported = this.#lost;
      if (lines > 0) onLost(lines);
    });
    process.on("exit", this.#onExit);
  }

  /** How many lines have been dropped. */
  get lost(): number {
    return this.#lost;
  }

  write(line: string): void {
    this.#stream.write(line);
  }

  /** Flushes the buffer if possible, and drops it otherwise. */
  close(): void {
    this.#writeRest();
    clearTimeout(this.#retry);
    process.off("exit", this.#onExit);
    if (this.#reopened !== undefined) closeSync(this.#reopened);
  }

  /**
   * Schedules a retry after a failed write. The stream retries only when it is written to, so the timer
   * writes an empty string.
   */
  #retryLater(): void {
    // A write can fail after `close`, when the descriptor may already belong to something else.
    if (this.#isEnding) return;
    this.#retry ??= setTimeout(() => {
      this.#retry = undefined;
      this.#stream.write("");
    }, RETRY_MS).unref();
  }

  #writeRest(): void {
    this.#isEnding = true;
    try {
      this.#stream.flushSync();
    } catch {
      // The log itself has failed, so there is nowhere to report this error.
    }
  }
}

/**
 * Opens the terminal again in non-blocking mode. With the descriptor that Node.js provides, pressing Ctrl+S
 * would block the whole process.
 */
function reopened(fd: number): number | undefined {
  try {
    return openSync(`/dev/fd/${fd}`, constants.O_WRONLY | constants.O_NONBLOCK | constants.O_NOCTTY);
  } catch {
    // the terminal belongs to another user, or there is no /dev/fd
    return undefined;
  }
}
