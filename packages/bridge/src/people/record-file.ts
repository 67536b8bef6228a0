import { closeSync, constants, fchmodSync, fstatSync, openSync, readSync, writeSync } from "node:fs";

const { O_RDONLY, O_WRONLY, O_APPEND, O_CREAT, O_NONBLOCK = 0 } = constants;
const NEWLINE = 0x0a;

/**
 * Appends lines to a private file. Writes are synchronous, so that the caller can refuse whatever was not
 * recorded.
 */
export class RecordFile {
  readonly #path: string;
  #file: number | undefined;
  /** Whether a failed write, perhaps of an earlier bridge, has left a part of a line in the file. */
  #isTorn = false;

  constructor(path: string) {
    this.#path = path;
  }

  /** Opens the file unless it is open. @throws the file system's error */
  open(): number {
    if (this.#file !== undefined) return this.#file;
    // Without O_NONBLOCK, a named pipe that nobody reads would stop the whole bridge.
    const file = openSync(this.#path, O_WRONLY | O_APPEND | O_CREAT | O_NONBLOCK, 0o600);
    try {
      const stats = fstatSync(file);
      if (stats.isFile()) {
        fchmodSync(file, 0o600);
        this.#isTorn = stats.size > 0 && byteAt(this.#path, stats.size - 1) !== NEWLINE;
      }
    } catch (error) {
      closeSync(file);
      throw error;
    }
    this.#file = file;
    return file;
  }

  /** @throws the file system's error. The next call then opens the file again. */
  append(line: string): void {
    const file = this.open();
    const bytes = Buffer.from(`${this.#isTorn ? "\n" : ""}${line}\n`);
    try {
      for (let at = 0; at < bytes.length;) {
        at += writeSync(file, bytes, at);
        this.#isTorn = bytes[at - 1] !== NEWLINE;
      }
    } catch (error) {
      this.close();
      throw error;
    }
  }

  close(): void {
    const file = this.#file;
    this.#file = undefined;
    try {
      if (file !== undefined) closeSync(file);
    } catch {
      // The descriptor is released anyway, and the next write reports a lasting problem.
    }
  }
}

function byteAt(path: string, position: number): number | undefined {
  const file = openSync(path, O_RDONLY | O_NONBLOCK);
  try {
    const byte = Buffer.alloc(1);
    readSync(file, byte, 0, 1, position);
    return byte[0];
  } finally {
    closeSync(file);
  }
}
