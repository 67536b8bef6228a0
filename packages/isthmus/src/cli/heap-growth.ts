import { setFlagsFromString } from "node:v8";
import { isNodeJs } from "@isthmus/wire/internal";

/**
 * Lets the heap grow to three times its live size between two full garbage collections; V8 itself chooses from 1.1 to 4.
 *
 * A trunk's socket reads into new buffers. V8 frees such young buffers cheaply once there are 32 MiB of them, but counts them towards
 * the limit of the heap, which a small heap reaches first: large messages then cause a full collection every 25 MiB, and cost twice
 * the CPU time.
 */
export function leaveRoomForBuffers(): void {
  if (isNodeJs()) setFlagsFromString("--heap-growing-percent=200");
}
