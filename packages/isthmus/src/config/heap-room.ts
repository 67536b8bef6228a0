// Stops the loading of a configuration before it exhausts the heap, which would end a running bridge. How
// much memory a file needs depends on its shape, so each step of the loading looks at the heap as it goes.
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { isNodeJs } from "@isthmus/wire/internal";
import { isthmusError } from "../errors.ts";

const MIB = 1024 * 1024;
const STEPS_PER_LOOK = 256;
/** When this share of the heap is in use, we collect the garbage to see how much of it is live. */
const COLLECT_AT = 0.9;
/** V8 gives up when several collections in a row leave more than this share in use. */
const FULL_AT = 0.8;

/** The room on the heap while one file is being loaded. */
export class HeapRoom {
  readonly #file: string;
  readonly #limit = isNodeJs() ? oldSpaceLimit() : Number.POSITIVE_INFINITY;
  #steps = 0;
  #isFull = false;

  constructor(file: string) {
    this.#file = file;
  }

  /**
   * Call this for each small piece of work.
   * @throws IsthmusError `CONFIG_UNREADABLE` from the moment that the heap is full
   */
  readonly step = (): void => {
    if (++this.#steps % STEPS_PER_LOOK === 0 || this.#isFull) this.require();
  };

  /** Whether `bytes` more would certainly fit. */
  has(bytes: number): boolean {
    return this.#limit === Number.POSITIVE_INFINITY || usedOldSpace() + bytes < this.#limit * COLLECT_AT;
  }

  /** Like {@link HeapRoom.step}, for a larger piece of work that cannot be interrupted. */
  require(bytes = 0): void {
    if (!this.#isFull && !this.has(bytes)) {
      setFlagsFromString("--expose-gc");
      (runInNewContext("gc") as () => void)();
      this.#isFull = usedOldSpace() > this.#limit * FULL_AT || !this.has(bytes);
    }
    if (!this.#isFull) return;
    throw isthmusError(
      "CONFIG_UNREADABLE",
      `${this.#file} is too large for the ${Math.round(this.#limit / MIB)} MiB of heap that this process has. Make the file smaller, or give the process more memory.`,
      { context: { file: this.#file } },
    );
  }
}

function usedOldSpace(): number {
  const old = getHeapSpaceStatistics().filter(({ space_name }) => !space_name.startsWith("new_"));
  return old.reduce((sum, { space_used_size }) => sum + space_used_size, 0);
}

/**
 * V8 reports only the limit of both generations together. Unless a flag sets the old one's size, the young
 * one is small beside it.
 */
function oldSpaceLimit(): number {
  const flags = `${process.env["NODE_OPTIONS"] ?? ""} ${process.execArgv.join(" ")}`;
  const given = [...flags.matchAll(/--max[-_]old[-_]space[-_]size[= ](\d+)/g)].at(-1)?.[1];
  return given === undefined ? getHeapStatistics().heap_size_limit * 0.95 : Number(given) * MIB;
}
