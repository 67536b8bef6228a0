import { getHeapSpaceStatistics, setFlagsFromString } from "node:v8";
import { isNodeJs } from "@isthmus/wire/internal";

/**
 * V8 doubles the young generation when it grows, so it stops at 2 MiB. With 1 MiB, collections would delay enough
 * calls to raise the 99th percentile.
 */
const ENOUGH_YOUNG_BYTES = 1.5 * 1024 * 1024;

/**
 * Keeps V8's young generation small, unless the user has chosen its size. Almost nothing that a bridge allocates
 * outlives its signal, so a larger young generation would only cost memory.
 *
 * V8 reads `--max-semi-space-size` only when the process starts, but the growth factor can change at any time. We set
 * it again after each collection, because V8 shrinks the young generation while the bridge is idle.
 */
export function limitYoungGeneration(): void {
  const flags = `${process.env["NODE_OPTIONS"] ?? ""} ${process.execArgv.join(" ")}`;
  if (!isNodeJs() || /semi[-_]space/.test(flags)) return;
  let factor = 2;
  const adjust = (): void => {
    const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === "new_space");
    const bytes = young === undefined ? 0 : young.space_used_size + young.space_available_size;
    const wanted = bytes < ENOUGH_YOUNG_BYTES ? 2 : 1;
    if (wanted !== factor) setFlagsFromString(`--semi-space-growth-factor=${wanted}`);
    factor = wanted;
  };
  adjust();
  new PerformanceObserver(adjust).observe({ entryTypes: ["gc"] });
}

/**
 * Lets the heap grow to three times its live size between full garbage collections. By default, V8 picks a factor
 * between 1.1 and 4.
 *
 * This speeds up large messages on a trunk, whose socket allocates a new buffer for each read. V8 frees such buffers
 * cheaply once they add up to 32 MiB. However, the buffers also count towards the heap limit, and a small heap reaches
 * that limit first. Without this setting, large messages would cause a full collection every 25 MiB and cost twice the
 * CPU time.
 */
export function raiseHeapGrowth(): void {
  if (isNodeJs()) setFlagsFromString("--heap-growing-percent=200");
}
