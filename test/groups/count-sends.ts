import type { Bridge } from "@isthmus/bridge";
import { SIGNAL } from "@isthmus/core/channel";
import { Pid } from "@isthmus/etf";
import { vi } from "vitest";

/** Counts the messages to pids that a bridge receives from a cluster. A spy's recorded calls would all show one reused signal. */
export function countSends(bridge: Bridge, cluster: string): () => number {
  const router = bridge.router(cluster);
  const route = router.route.bind(router);
  let sends = 0;
  vi.spyOn(router, "route").mockImplementation((source, signal, ...rest) => {
    if (signal.kind === SIGNAL.SEND && signal.to instanceof Pid) sends++;
    return route(source, signal, ...rest);
  });
  return () => sends;
}
