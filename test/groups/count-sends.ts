import type { Bridge } from "@isthmus/bridge";
import { SIGNAL } from "@isthmus/core/channel";
import { Pid } from "@isthmus/etf";
import { vi } from "vitest";

/**
 * Counts the messages to pids that a bridge receives from a cluster. A spy's recorded calls would all show
 * one reused signal.
 * @param text a string that a message must contain, to leave out the messages that two bridges exchange by
 * themselves
 */
export function countSends(bridge: Bridge, cluster: string, text = ""): () => number {
  const router = bridge.router(cluster);
  const route = router.route.bind(router);
  let sends = 0;
  vi.spyOn(router, "route").mockImplementation((source, signal, ...rest) => {
    const body = signal.bytes.subarray(signal.bodyStart, signal.bodyEnd);
    if (signal.kind === SIGNAL.SEND && signal.to instanceof Pid && body.includes(text)) sends++;
    return route(source, signal, ...rest);
  });
  return () => sends;
}
