import { setFlagsFromString } from "node:v8";
import { isNodeJs } from "@isthmus/wire/internal";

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
