import { setFlagsFromString } from "node:v8";
import { isNodeJs } from "@isthmus/wire/internal";

/**
 * Lets the heap grow to three times its live size between full garbage collections. By default, V8 picks a factor
 * between 1.1 and 4.
 *
 * A trunk's socket allocates a new buffer for each read. V8 frees these young buffers cheaply once they add up to 32
 * MiB, but it also counts them towards the heap limit, and a small heap reaches that limit first. Large messages would
 * then cause a full collection every 25 MiB and cost twice the CPU time.
 */
export function raiseHeapGrowth(): void {
  if (isNodeJs()) setFlagsFromString("--heap-growing-percent=200");
}
