import { setMaxListeners } from "node:events";
import { performance } from "node:perf_hooks";
import type { CallOptions } from "@isthmus/core";
import { DEFAULT_CALL_TIMEOUT_MS } from "@isthmus/core/internal";
import { IsthmusError } from "@isthmus/wire";
import { checkSignal, type ObjectShape, requireShape } from "@isthmus/wire/internal";

/** The longest delay that a timer supports. With a longer delay, Node.js fires the timer immediately. */
const MAX_TIMER_MS = 2 ** 31 - 1;

const TEXT = { text: { orFalse: "any" } } as const;

const CALL_SHAPE: ObjectShape = { keys: { timeoutMs: "number", signal: "instance" }, open: true };

export const WORKER_SHAPE: ObjectShape = {
  keys: { ...TEXT, concurrency: "number", maxQueued: "number" },
  open: true,
};

export const SUBSCRIPTION_SHAPE: ObjectShape = {
  keys: { ...TEXT, signal: "instance", maxWaiting: "number", onGap: "function", schema: "instance" },
  open: true,
};

/**
 * Validates `timeoutMs`. A timeout that is too long for a timer is treated as `Infinity`.
 * @throws IsthmusError `OPTION_INVALID`
 */
export function withCheckedTimeout<
  Options extends { readonly [Name in keyof CallOptions]?: CallOptions[Name] | undefined },
>(given: Options): Options {
  // Every call comes here, so the usual options are not copied.
  const options = hasDeclaredTypes(given) ? given : requireShape(given, CALL_SHAPE);
  const { timeoutMs = 0, signal } = options;
  if (signal !== undefined) allowManyListeners(signal);
  return timeoutMs > MAX_TIMER_MS ? { ...options, timeoutMs: Number.POSITIVE_INFINITY } : options;
}

function hasDeclaredTypes({ timeoutMs = 0, signal }: { timeoutMs?: unknown; signal?: unknown }): boolean {
  return (
    typeof timeoutMs === "number" && !Number.isNaN(timeoutMs) && (signal === undefined || Boolean(signal))
  );
}

/** The options with what is left of their timeout. */
export function remaining(options: CallOptions, startedAt: number): CallOptions {
  const { timeoutMs = DEFAULT_CALL_TIMEOUT_MS } = options;
  return { ...options, timeoutMs: Math.max(1, timeoutMs - (performance.now() - startedAt)) };
}

/** Turns off the warning about too many listeners, for a signal that many calls may share. */
export function allowManyListeners(signal: AbortSignal): void {
  try {
    setMaxListeners(0, signal);
  } catch {
    // Node.js accepts only its own signals. Others, such as jsdom's, have no such warning.
  }
}

/** @throws IsthmusError `OPTION_INVALID` unless `value` is one of `choices` */
export function checkChoice(name: string, value: unknown, choices: readonly string[]): void {
  if (choices.includes(value as string)) return;
  throw new IsthmusError(
    "OPTION_INVALID",
    `${name} cannot be ${JSON.stringify(value)}. Write one of "${choices.join('", "')}".`,
  );
}

/**
 * Checks the topic, the buffer limit and the signal of a subscription.
 * @throws IsthmusError `OPTION_INVALID`
 */
export function checkSubscription(
  topic: unknown,
  {
    maxWaiting = 1,
    signal,
  }: { readonly maxWaiting?: number | undefined; readonly signal?: AbortSignal | undefined },
): void {
  if (typeof topic !== "string")
    throw new IsthmusError("OPTION_INVALID", `The topic must be a string, but its type is ${typeof topic}.`);
  if (!(maxWaiting >= 1))
    throw new IsthmusError("OPTION_INVALID", `maxWaiting is ${maxWaiting}, but must be at least 1.`);
  checkSignal(signal);
}
