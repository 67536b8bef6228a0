import type { Clock, Logger } from "@isthmus/wire";

/** The part of the routers' shared state that is needed to watch the nodes of a cluster. */
export interface HealthContext {
  readonly clock: Clock;
  readonly audit: { readonly logger: Logger };
  readonly policy: { readonly plan: { readonly silentAfterMs: number } };
}
