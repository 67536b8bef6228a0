// Settings that are passed unchanged to the node that Isthmus runs. They appear under `clusters.NAME` in
// isthmus.yaml and under `node` in form.yaml. To offer another option of `NodeOptions`, add it here, to the
// bridge's `OwnClusterOptions`, and to `nodeSettings` in the bridge's membership.ts.
import type { NodeOptions } from "@isthmus/core";
import { about, seconds } from "@isthmus/strategies/internal";
import * as v from "valibot";
import { withoutUndefined } from "./schema-types.ts";

export const nodeSettingEntries = {
  tick_time: about(
    "The cluster's `net_ticktime`: a node that sends nothing for this many seconds is disconnected. Default: `60`.",
    v.optional(seconds(1, 86_400)),
  ),
};

export function nodeSettings(given: v.InferOutput<v.ObjectSchema<typeof nodeSettingEntries, undefined>>) {
  return withoutUndefined({ tickTimeSeconds: given.tick_time }) satisfies Partial<NodeOptions>;
}

export type NodeSettings = ReturnType<typeof nodeSettings>;
