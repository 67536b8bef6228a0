// Decides when a configuration is reloaded: on SIGHUP, on request, and, with `watch_config`, when one of its
// files changes.
//
// The watcher polls instead of using file system events, which miss replaced files and the symbolic links
// that Kubernetes swaps. The watcher records each file's metadata just before the file is read. After a
// failed reload, it also watches the files that the reload tried to read. Fixing or creating one of those
// files triggers another attempt.

import { statSync } from "node:fs";
import { type Clock, isIsthmusError, type Logger, type Timer } from "@isthmus/wire";
import { messageOf } from "@isthmus/wire/internal";

export interface ReloadsOptions {
  /**
   * Reads the configuration and applies it. If it throws, it must not have changed anything.
   * @param onRead must be called with each file's path before that file is read
   * @returns fields for the log
   */
  readonly reload: (onRead: (path: string) => void) => Promise<Readonly<Record<string, unknown>>>;
  readonly logger: Logger;
  readonly clock: Clock;
}

/** A reload that failed, and so changed nothing. */
export interface RefusedReload {
  /** The time of the reload, in ISO 8601 and UTC. */
  readonly at: string;
  readonly code: string;
  readonly reason: string;
}

const POLL_MS = 1000;
/**
 * A missing file triggers a reload only after this many polls, because a file can disappear for a moment
 * while it is being replaced.
 */
const MISSING_POLLS = 10;
const MISSING = "missing";

/** Runs reloads one after the other. */
export class Reloads {
  readonly #options: ReloadsOptions;
  readonly #onHangup = (): void => {
    this.#options.logger.info({ signal: "SIGHUP" }, "reload requested");
    void this.now();
  };
  #running: Promise<unknown> = Promise.resolve();
  /** The files of the active configuration. Empty when watching is off. */
  #active: readonly string[] = [];
  #watched = new Map<string, { readonly version: string; missingPolls: number }>();
  #refused: RefusedReload | undefined;
  #timer: Timer | undefined;
  #stopped = false;

  constructor(options: ReloadsOptions) {
    this.#options = options;
    process.on("SIGHUP", this.#onHangup);
  }

  /** The most recent reload if it failed, and otherwise undefined. */
  get refused(): RefusedReload | undefined {
    return this.#refused;
  }

  /** @returns whether the configuration was reloaded. If not, the log says why. */
  now(): Promise<boolean> {
    const done = this.#running.then(() => !this.#stopped && this.#reload());
    this.#running = done;
    return done;
  }

  /** Sets the files to watch. An empty list turns watching off. */
  watch(files: readonly string[]): void {
    this.#active = files;
    for (const file of files) if (!this.#watched.has(file)) this.#remember(file);
    this.#schedule();
  }

  /**
   * Waits for any reload in progress, blocks further reloads, and runs `shutDown`. SIGHUP is ignored until
   * `shutDown` has finished.
   */
  async stop(shutDown: () => Promise<void>): Promise<void> {
    this.#stopped = true;
    this.#timer?.cancel();
    await this.#running;
    await shutDown();
    process.off("SIGHUP", this.#onHangup);
  }

  #remember(file: string): void {
    this.#watched.set(file, { version: versionOf(file), missingPolls: 0 });
  }

  #schedule(): void {
    this.#timer?.cancel();
    if (this.#active.length === 0 || this.#stopped) return;
    this.#timer = this.#options.clock.after(POLL_MS, () => {
      if (this.#hasChanged()) void this.now();
      else this.#schedule();
    });
  }

  #hasChanged(): boolean {
    let hasChanged = false;
    for (const [file, known] of this.#watched) {
      const version = versionOf(file);
      known.missingPolls = version === MISSING ? known.missingPolls + 1 : 0;
      if (version !== known.version && (version !== MISSING || known.missingPolls >= MISSING_POLLS))
        hasChanged = true;
    }
    return hasChanged;
  }

  async #reload(): Promise<boolean> {
    const { reload, logger } = this.#options;
    this.#watched = new Map();
    for (const file of this.#active) this.#remember(file);
    try {
      const fields = await reload((file) => this.#watched.has(file) || this.#remember(file));
      logger.info(fields, "configuration reloaded");
      this.#refused = undefined;
      const active = new Set(this.#active);
      for (const file of this.#watched.keys()) if (!active.has(file)) this.#watched.delete(file);
      return true;
    } catch (error) {
      // even after an unexpected error, the old configuration stays active
      const code = isIsthmusError(error) ? error.code : "UNEXPECTED";
      const reason = messageOf(error);
      this.#refused = { at: new Date().toISOString(), code, reason };
      logger.error(isIsthmusError(error) ? { code, reason } : { err: error }, "configuration not reloaded");
      return false;
    } finally {
      this.#schedule();
    }
  }
}

/**
 * Returns a string that changes whenever the file does. The string includes ctime, so that fixing the owner
 * or permissions of a secret file also triggers a reload.
 */
function versionOf(file: string): string {
  try {
    const { dev, ino, size, mtimeNs, ctimeNs } = statSync(file, { bigint: true });
    return `${dev} ${ino} ${size} ${mtimeNs} ${ctimeNs}`;
  } catch {
    return MISSING;
  }
}
