import * as v from "valibot";
import { about, flag, milliseconds, whole } from "../schemas.ts";

// The schemas of `removal`, `guard` and `compat`, for programs and for files.

const REMOVAL = "must be when_lost, immediately, never, or { grace_ms: MILLISECONDS }.";
const removal = v.union(
  [
    v.picklist(["when_lost", "immediately", "never"]),
    v.pipe(
      v.strictObject({ grace_ms: about("Milliseconds until then.", milliseconds(0)) }),
      v.transform(({ grace_ms }) => ({ graceMs: grace_ms })),
    ),
  ],
  REMOVAL,
);

const FRACTION = "must be a number from 0 to 1.";
const fraction = v.pipe(
  v.union([v.number(), v.pipe(v.string(), v.regex(/\d/, FRACTION), v.transform(Number))], FRACTION),
  v.minValue(0, FRACTION),
  v.maxValue(1, FRACTION),
);

/** The keys of `guard`. */
export const GUARD_OPTIONS = {
  minimumNodes: about(
    "An answer with fewer other nodes must be confirmed. Default: `1`.",
    v.optional(whole(0, 1_000_000)),
  ),
  maximumRemovalFraction: about(
    "An answer that lacks a larger part of the known nodes must be confirmed. Default: `1`.",
    v.optional(fraction),
  ),
  confirmations: about("Number of equal answers that confirm it. Default: `3`.", v.optional(whole(1, 1000))),
  confirmMs: about("Time that confirms it, too. Default: `30000`.", v.optional(milliseconds())),
};

/** The keys of a topology that say what an answer means, besides `guard`. */
export const REMOVAL_OPTIONS = {
  removal: about(
    "What happens to the connection with a node that the strategy no longer names: `when_lost`: nothing; `immediately`, or `{ grace_ms: MILLISECONDS }` later: it is closed, as by libcluster; `never`: nothing, even when the topology is removed. Default: `when_lost`; `immediately` if the file has `guard` or `compat: true`, except for `isthmus form`.",
    v.optional(removal),
  ),
  compat: about(
    "`true`: behave as libcluster where it differs. Every answer counts immediately, and nodes are dialed at fixed intervals. Failures of DNS, Consul and Rancher, and a 403 of Kubernetes, are empty answers. `gossip` and `postgres` keep silent nodes; `kubernetes` lists Endpoints every 5 s.",
    v.optional(flag, false),
  ),
};
