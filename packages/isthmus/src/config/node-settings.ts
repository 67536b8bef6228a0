// Settings that are passed unchanged to the node that Isthmus runs. They appear under `clusters.NAME` in
// isthmus.yaml and under `node` in form.yaml. To offer another option of `NodeOptions`, add it here, to the
// bridge's `OwnClusterOptions`, and to `nodeSettings` in the bridge's membership.ts.

import { KEYS } from "@isthmus/bridge/internal";
import type { NodeOptions } from "@isthmus/core";
import type * as v from "valibot";
import { keySchema } from "./from-keys.ts";
import { withoutUndefined } from "./schema-types.ts";

export const nodeSettingEntries = {
  tick_time: keySchema<number | undefined>(KEYS.TICK_TIME),
};

export function nodeSettings(given: v.InferOutput<v.ObjectSchema<typeof nodeSettingEntries, undefined>>) {
  return withoutUndefined({ tickTimeSeconds: given.tick_time }) satisfies Partial<NodeOptions>;
}

export type NodeSettings = ReturnType<typeof nodeSettings>;
