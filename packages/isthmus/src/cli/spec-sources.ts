// What `isthmus types` and `isthmus contract` read: compiled modules, and the bridge's file.

import type { Plan } from "@isthmus/bridge/internal";
import { parseConfig } from "../config/config.ts";
import { loadFile } from "../config/load.ts";
import { withNode } from "../running-node.ts";
import { type BeamSource, beamFiles, beamsOfNode } from "../types/generate.ts";
import { type AccessOptions, accessOf } from "./node-access.ts";

export interface SourceOptions extends AccessOptions {
  readonly node?: string | undefined;
  readonly lib?: readonly string[] | undefined;
}

/** Runs `use` with the modules in files, or with those of a running node. */
export async function withSource<Result>(
  sources: readonly string[],
  options: SourceOptions,
  use: (source: BeamSource) => Promise<Result>,
): Promise<Result> {
  const { node, lib = [] } = options;
  if (node === undefined) return use(beamFiles(sources, lib));
  return withNode(node, accessOf(options), async (_, call) => use(await beamsOfNode(sources, call)));
}

/** These commands run in CI or on a developer's machine, which do not have the bridge's secrets. */
export async function planOf(file: string): Promise<Plan> {
  const plans: Plan[] = [];
  const onPlan = (plan: Plan): void => void plans.push(plan);
  await loadFile(file, { withoutSecrets: true }, (text, reading) =>
    parseConfig(text, { ...reading, onPlan }),
  );
  return plans[0]!;
}
