import { type ObjectShape, requireShape } from "@isthmus/wire/internal";

const SHAPE: ObjectShape = {
  keys: {
    self: "any",
    timeoutMs: "any",
    epmdPort: "any",
    backoff: "any",
    intervalMs: "any",
    maxDials: "any",
    connectTimeoutMs: "any",
    compat: "any",
    random: "function",
    signal: "instance",
    logger: "instance",
    clock: "instance",
  },
  open: true,
};

/**
 * Reads the options for running a strategy or dialing nodes, in which `null` and `false` leave an option out.
 * @throws IsthmusError `STRATEGY_OPTIONS_INVALID`
 */
export function readRunOptions<Options>(options: Options): Options {
  return requireShape(options, SHAPE, "STRATEGY_OPTIONS_INVALID");
}
