import * as v from "valibot";
import { about, flag, milliseconds, whole } from "../schemas.ts";

// The schemas of a topology's `removal`, `guard` and `compat` options, shared by the API and the
// configuration file.

const REMOVAL = "must be when_lost, immediately, never, or { grace_ms: MILLISECONDS }.";
const removal = v.union(
  [
    v.picklist(["when_lost", "immediately", "never"]),
    v.pipe(
      v.strictObject({
        grace_ms: about("How long to keep the connection, in milliseconds.", milliseconds(0)),
      }),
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
    "A result with fewer other nodes than this is suspicious. Default: `1`.",
    v.optional(whole(0, 1_000_000)),
  ),
  maximumRemovalFraction: about(
    "A result that omits more than this fraction of the known nodes is suspicious. Default: `1`.",
    v.optional(fraction),
  ),
  confirmations: about(
    "The missing nodes are removed after this many suspicious results in a row. Default: `3`.",
    v.optional(whole(1, 1000)),
  ),
  confirmMs: about(
    "The missing nodes are also removed if no result follows a suspicious one within this many milliseconds. Default: `30000`.",
    v.optional(milliseconds()),
  ),
};

/**
 * The topology options that control what happens to nodes that discovery no longer lists. `guard` is in
 * `GUARD_OPTIONS`.
 */
export const REMOVAL_OPTIONS = {
  removal: about(
    "What to do with the connection to a node that the strategy no longer lists. `when_lost` keeps it until it breaks. `immediately` closes it, as libcluster does, and `{ grace_ms: MILLISECONDS }` closes it after a delay. `never` keeps it even when the topology is removed. Default: `when_lost`, or `immediately` for a bridge with `guard` or `compat: true`.",
    v.optional(removal),
  ),
  compat: about(
    "Whether to behave like libcluster where Isthmus differs. Every discovery result then takes effect immediately, and nodes are dialed at fixed intervals. A failure of DNS, Consul or Rancher, or a 403 from Kubernetes, counts as an empty result. `gossip` and `postgres` keep nodes that stop sending heartbeats, and `kubernetes` lists Endpoints every 5 s.",
    v.optional(flag, false),
  ),
};
