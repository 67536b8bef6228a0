import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import type { StrategyFactory } from "../define-strategy.ts";
import { strategiesError } from "../errors.ts";
import type { Strategy, StrategyContext } from "../strategy.ts";

/** The argument that a custom module's discovery function receives. */
export interface CustomModuleContext extends Pick<StrategyContext, "self" | "logger" | "clock" | "signal"> {
  /** The value of the `custom` strategy's `options` key. */
  readonly options: Readonly<Record<string, unknown>>;
}

/** A module's default export: a strategy, or a function that is called on each poll. */
export type CustomModule =
  { readonly strategy: Strategy } | { readonly discover: (context: CustomModuleContext) => unknown };

/**
 * Loads a module whose default export is a strategy, a result of `defineStrategy`, or a function that returns
 * names.
 * @param path a path relative to the working directory, or a `file:` URL
 * @throws IsthmusError `DISCOVERY_FAILED` if there is no such export, or `STRATEGY_FAILED` if the module
 * cannot be loaded
 */
export async function loadModule(
  path: string,
  options: Readonly<Record<string, unknown>>,
): Promise<CustomModule> {
  const url = path.startsWith("file:") ? path : pathToFileURL(resolve(path)).href;
  const context = { module: path };
  let loaded: { readonly default?: unknown };
  try {
    loaded = (await import(url)) as typeof loaded;
  } catch (cause) {
    const message = `The module ${path} cannot be loaded: ${String(cause)}. Correct the module or its path.`;
    throw strategiesError("STRATEGY_FAILED", message, { cause, context });
  }
  const exported = loaded.default;
  if (isStrategy(exported)) return { strategy: exported };
  if (isFactory(exported)) return { strategy: exported.from(options) };
  if (typeof exported === "function") {
    return { discover: exported as (context: CustomModuleContext) => unknown };
  }
  const message = `The default export of ${path} is neither a strategy nor a function. Export a strategy, or a function that returns node names.`;
  throw strategiesError("DISCOVERY_FAILED", message, { context });
}

/** Wraps a strategy so that it is created only when `start` is called. If `create` fails, `start` rejects. */
export function lazyStrategy(create: (context: StrategyContext) => Promise<Strategy>): Strategy {
  let strategy: Strategy | undefined;
  let stopped = false;
  return {
    async start(context) {
      const created = await create(context);
      if (stopped || context.signal.aborted) return;
      strategy = created;
      await created.start(context);
    },
    refresh: () => strategy?.refresh?.(),
    drain: () => strategy?.drain?.(),
    async stop() {
      stopped = true;
      await strategy?.stop();
    },
  };
}

function isStrategy(value: unknown): value is Strategy {
  const { start, stop } = (value ?? {}) as Partial<Record<keyof Strategy, unknown>>;
  return typeof value === "object" && typeof start === "function" && typeof stop === "function";
}

function isFactory(value: unknown): value is StrategyFactory {
  return typeof value === "function" && "from" in value && "strategyName" in value;
}
