import { loadStrategy, type TopologySpecification } from "@isthmus/strategies";
import { GUARD_OPTIONS, REMOVAL_OPTIONS, snakeCase } from "@isthmus/strategies/internal";
import { isIsthmusError, type OptionPath } from "@isthmus/wire";
import * as v from "valibot";
import type { ConfigReader } from "./reader.ts";
import { about, anyMap, camelCased, map, text } from "./schema-types.ts";

const guard = Object.fromEntries(Object.entries(GUARD_OPTIONS).map(([key, one]) => [snakeCase(key), one]));

/** The keys of every topology. */
export const topologyEntries = {
  strategy: about(
    "The strategy by its name (`dns-poll`), or by libcluster's (`Cluster.Strategy.DNSPoll`).",
    text("the name of a strategy"),
  ),
  config: about(
    "Options of the strategy, which `isthmus explain strategy.dns-poll` lists. Names of libcluster work, too.",
    v.optional(anyMap, {}),
  ),
  removal: REMOVAL_OPTIONS.removal,
  guard: about(
    "Which answers need a confirmation before they close connections. Default: an empty one.",
    v.optional(map(guard)),
  ),
  compat: REMOVAL_OPTIONS.compat,
};

/** The output of {@link topologyEntries}. */
export type TopologyEntries = v.InferOutput<ReturnType<typeof map<typeof topologyEntries>>>;

/** A topology with the name of its strategy, so that two of them can be compared. */
export interface TopologyConfig extends Omit<TopologySpecification, "hooks"> {
  readonly strategy: string;
  readonly config: Readonly<Record<string, unknown>>;
}

/** Reads a topology, and creates its strategy once to check its name and options. */
export async function readTopology(
  reader: ConfigReader,
  { strategy, config, removal, guard, compat }: TopologyEntries,
  path: OptionPath,
): Promise<TopologyConfig> {
  await checkStrategy(reader, strategy, config, path);
  // files of earlier releases count on this
  const closes = guard !== undefined || compat;
  return {
    ...{ strategy, config, compat },
    removal: removal ?? (closes ? "immediately" : "when_lost"),
    ...(guard && { guard: camelCased(guard) }),
  };
}

async function checkStrategy(
  reader: ConfigReader,
  name: string,
  config: Readonly<Record<string, unknown>>,
  path: OptionPath,
): Promise<void> {
  try {
    const factory = await loadStrategy(name);
    factory.from(config);
  } catch (error) {
    if (!isIsthmusError(error)) throw error;
    if (error.code === "STRATEGY_UNKNOWN") {
      reader.add([...path, "strategy"], `is unknown. ${error.message}`);
      return;
    }
    const option = String(error.context["option"] ?? "");
    const place = option in config ? ["config", option] : Object.keys(config).length > 0 ? ["config"] : [];
    reader.add([...path, ...place], `is not valid. ${error.message}`, "key");
  }
}
