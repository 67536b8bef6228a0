import type { Connection } from "@isthmus/core";
import type { Clock, Logger } from "@isthmus/wire";
import type { Barriers } from "../flow/barriers.ts";

/** The part of the routers' shared state that is needed to watch the nodes of a cluster. */
export interface HealthContext {
  readonly clock: Clock;
  readonly audit: { readonly logger: Logger };
  readonly policy: { readonly plan: { readonly silentAfterMs: number } };
  readonly states: ReadonlyMap<Connection, { readonly barriers: Pick<Barriers, "reached"> }>;
}
