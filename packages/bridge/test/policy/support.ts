import { FakeClock } from "../../../../test/support/fake-clock.ts";
import type { BridgeOptions } from "../../src/plan/options.ts";
import { compilePlan } from "../../src/plan/plan.ts";
import { Policy } from "../../src/policy/policy.ts";

export const CLUSTERS = {
  shop: { node: "to_billing@h", cookie: "a-long-cookie-of-shop" },
  billing: { node: "to_shop@h", cookie: "a-long-cookie-of-billing" },
  audit: { node: "to_all@h", cookie: "a-long-cookie-of-audit" },
};

/** The policy of a bridge between three clusters. */
export function policyOf(options: Partial<BridgeOptions>, clock = new FakeClock()) {
  return new Policy(compilePlan({ clusters: CLUSTERS, routes: [], ...options }), clock);
}
