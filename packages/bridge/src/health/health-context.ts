import type { Clock, Logger } from "@isthmus/wire";
import type { Plan } from "../plan/plan.ts";
import type { Rounds } from "./rounds.ts";

/** The part of the routers' shared state that is needed to watch the nodes of a cluster. */
export interface HealthContext {
  readonly clock: Clock;
  readonly rounds: Rounds;
  readonly audit: { readonly logger: Logger };
  readonly policy: { readonly plan: Plan };
}
