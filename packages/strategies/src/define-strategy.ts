import { withEpmdNames } from "./epmd-names.ts";
import type { OptionSpecs } from "./option-kinds.ts";
import {
  type OptionSchemas,
  type OptionsInput,
  type OptionsOf,
  optionNames,
  readOptions,
} from "./options.ts";
import type { Strategy } from "./strategy.ts";

/** The name, option schemas and constructor that {@link defineStrategy} turns into a strategy factory. */
export interface StrategyDefinition<S extends OptionSchemas> {
  /** The strategy's name in configuration files, such as `kubernetes-dns`. */
  readonly name: string;
  /** The options, by their camelCase names. */
  readonly options: S;
  /** Creates the strategy. Throws `STRATEGY_OPTIONS_INVALID` for options that contradict each other. */
  create(options: OptionsOf<S>): Strategy;
  /**
   * For a strategy with certificate options: if it would use no `https://` URL, returns the name of the
   * option that sets the URL.
   * @internal
   */
  unencrypted?(options: OptionsOf<S>): string | undefined;
}

/** Creates strategies of one kind. */
export interface StrategyFactory<S extends OptionSchemas = OptionSpecs> {
  /** @throws IsthmusError `STRATEGY_OPTIONS_INVALID` */
  (options: OptionsInput<S>): Strategy;
  readonly strategyName: string;
  /** The option schemas that were passed to {@link defineStrategy}. */
  readonly options?: OptionSchemas;
  /** Whether the strategy has an option with this name, in camelCase, in snake_case or as an alias. */
  accepts(option: string): boolean;
  /**
   * Creates a strategy from unchecked options, such as those of a configuration file. Names may be in
   * camelCase, in snake_case, or aliases.
   * @throws IsthmusError `STRATEGY_OPTIONS_INVALID`
   */
  from(options: Readonly<Record<string, unknown>>): Strategy;
  /** {@link StrategyDefinition.unencrypted} for options that `from` accepts. @internal */
  unencrypted?(options: Readonly<Record<string, unknown>>): string | undefined;
}

/**
 * Defines a strategy whose options are valibot schemas. An unknown, missing or invalid option causes an error
 * that names it.
 *
 * @example
 * ```ts
 * const inventory = defineStrategy({
 *   name: "inventory",
 *   options: { url: v.string(), pollingInterval: v.optional(v.number(), 5000) },
 *   create: ({ url, pollingInterval }) => pollingStrategy({
 *     intervalMs: pollingInterval,
 *     discover: async (signal) => ({ nodes: (await (await fetch(url, { signal })).json()) as string[] }),
 *   }),
 * });
 * const strategy = inventory({ url: "http://10.0.0.9/nodes" });
 * ```
 */
export function defineStrategy<const S extends OptionSchemas>(
  definition: StrategyDefinition<S>,
): StrategyFactory<S> {
  const { name: strategyName, options: specs, create } = definition;
  const from = (given: Readonly<Record<string, unknown>>): Strategy =>
    withEpmdNames(create(readOptions(strategyName, specs, given)));
  const make = (given: OptionsInput<S>): Strategy => from(given as Readonly<Record<string, unknown>>);
  const names = optionNames(specs);
  return Object.assign(make, {
    strategyName,
    options: specs,
    accepts: (option: string) => names.has(option),
    from,
    unencrypted: (given: Readonly<Record<string, unknown>>) =>
      definition.unencrypted?.(readOptions(strategyName, specs, given)),
  });
}
