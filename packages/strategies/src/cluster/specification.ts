import * as v from "valibot";
import { withCookies } from "../cookies.ts";
import type { StrategyFactory } from "../define-strategy.ts";
import { strategiesError } from "../errors.ts";
import { isObject, type JsonObject } from "../json.ts";
import { readOptions, snakeCase } from "../options.ts";
import { loadStrategy } from "../registry.ts";
import { anyMap, parsed } from "../schemas.ts";
import type { ClusterHooks, Strategy } from "../strategy.ts";
import { type RemovalOptions, removalRules } from "../topology.ts";
import { GUARD_OPTIONS, REMOVAL_OPTIONS } from "./removal-options.ts";
import type { TopologySettings } from "./running-topology.ts";
import { sourceOf } from "./source.ts";

/**
 * One topology, in the same shape as in libcluster. In configuration files, keys may also be written in
 * snake_case, and numbers as strings.
 */
export interface TopologySpecification extends RemovalOptions {
  /**
   * The strategy to use. This can be a strategy name (`kubernetes`), a libcluster module name
   * (`Cluster.Strategy.Kubernetes`), a factory from `defineStrategy`, a function that creates a strategy, or
   * a strategy object.
   */
  // biome-ignore lint/suspicious/noExplicitAny: each factory has options of its own
  readonly strategy: string | Strategy | StrategyFactory<any> | (() => Strategy | Promise<Strategy>);
  /** The strategy's options. They are allowed only if `strategy` is a name or a factory. */
  readonly config?: Readonly<Record<string, unknown>>;
  /** The hooks that connect this topology's nodes. @default the cluster's hooks */
  readonly hooks?: ClusterHooks;
}

/** A topology specification that {@link readTopology} has validated. */
export interface ParsedTopology {
  readonly settings: TopologySettings;
  readonly hooks: ClusterHooks | undefined;
}

const KEYS = {
  strategy: {
    ...parsed("a strategy name, a strategy object, or a function that creates a strategy", readStrategy),
    secret: true,
  },
  config: { ...v.optional(anyMap, {}), secret: true },
  ...REMOVAL_OPTIONS,
  guard: v.optional(anyMap),
  hooks: v.optional(parsed("an object with self, connect, disconnect and listNodes", readHooks)),
};

/**
 * Reads the specification of the topology `name`, and creates its strategy.
 * @param defaults the values to use if the specification does not set them
 * @throws IsthmusError `STRATEGY_OPTIONS_INVALID`, `STRATEGY_UNKNOWN`
 */
export async function readTopology(
  name: string,
  specification: TopologySpecification,
  defaults: { readonly compat: boolean; readonly hooks: ClusterHooks },
): Promise<ParsedTopology> {
  const what = `the topology ${name}`;
  if (!isObject(specification))
    throw invalid(name, `The topology ${name} is not a map. Write a map with the key strategy.`);
  const { compat = defaults.compat } = specification;
  const given = readOptions(what, KEYS, {
    ...specification,
    compat,
    removal: snakeCased(specification.removal),
  });
  const { strategy, config, removal, hooks } = given;
  const source = strategySource(name, strategy, config);
  const { cookies } = hooks ?? defaults.hooks;
  const create = async (): Promise<Strategy> => withCookies(await source.create(), cookies);
  const guard = given.guard && readOptions(`guard of ${what}`, GUARD_OPTIONS, given.guard);
  const factory = await factoryOf(strategy);
  const settings = {
    strategy: await create(),
    strategyName: factory?.strategyName,
    source: factory && sourceOf(factory, config),
    recreate: source.repeatable ? create : undefined,
    rules: removalRules({ compat: given.compat, ...withoutUndefined({ removal, guard }) }),
    compat: given.compat,
  };
  return { settings, hooks };
}

async function factoryOf(strategy: TopologySpecification["strategy"]): Promise<StrategyFactory | undefined> {
  if (typeof strategy === "string") return loadStrategy(strategy);
  return "strategyName" in strategy ? strategy : undefined;
}

interface StrategySource {
  create(): Strategy | Promise<Strategy>;
  /** Whether `create` creates a new strategy each time. */
  readonly repeatable: boolean;
}

function strategySource(
  name: string,
  strategy: TopologySpecification["strategy"],
  config: Readonly<Record<string, unknown>>,
): StrategySource {
  if (typeof strategy === "string") {
    return { create: async () => (await loadStrategy(strategy)).from(config), repeatable: true };
  }
  if ("strategyName" in strategy) return { create: () => strategy.from(config), repeatable: true };
  if (Object.keys(config).length > 0) {
    const message = `The topology ${name} sets config, but its strategy is an object or a function, which takes no config. Remove config, or give the strategy by name.`;
    throw invalid(name, message);
  }
  return typeof strategy === "function"
    ? { create: strategy, repeatable: true }
    : { create: () => strategy, repeatable: false };
}

function readStrategy(value: unknown): TopologySpecification["strategy"] | undefined {
  if (typeof value === "string" && value !== "") return value;
  const callable = typeof value === "function" || hasFunctions(value, ["start", "stop"]);
  return callable ? (value as TopologySpecification["strategy"]) : undefined;
}

function readHooks(value: unknown): ClusterHooks | undefined {
  return hasFunctions(value, ["connect", "disconnect", "listNodes"]) && "self" in value
    ? (value as unknown as ClusterHooks)
    : undefined;
}

function hasFunctions(value: unknown, names: readonly string[]): value is JsonObject {
  return isObject(value) && names.every((name) => typeof value[name] === "function");
}

/** Converts `{ graceMs }` to `{ grace_ms }`, the spelling that configuration files use. */
function snakeCased(value: unknown): unknown {
  if (!isObject(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, one]) => [snakeCase(key), one]));
}

function withoutUndefined<T extends object>(value: T): { [K in keyof T]?: Exclude<T[K], undefined> } {
  const entries = Object.entries(value).filter(([, one]) => one !== undefined);
  return Object.fromEntries(entries) as { [K in keyof T]?: Exclude<T[K], undefined> };
}

function invalid(topology: string, message: string): Error {
  return strategiesError("STRATEGY_OPTIONS_INVALID", message, { context: { topology } });
}
