/**
 * Code that several Isthmus packages share, such as errors, node names, framing, the clock, backoff and the
 * logger interface.
 * @module @isthmus/wire
 */
export {
  type BackoffOptions,
  backoffDelay,
  type Clock,
  pause,
  systemClock,
  type Timer,
  type TimerOptions,
} from "./clock.ts";
export { type ErrorOf, IsthmusError, type IsthmusErrorOptions, isIsthmusError, newError } from "./errors.ts";
export type { WireErrorCode } from "./facts.ts";
export { FrameSplitter, type FrameStream, OVERSIZED_HEAD_BYTES } from "./frame-splitter.ts";
export { boundedLogger, type Logger, type LogMethod, silentLogger, stderrLogger } from "./logger.ts";
export { nearest } from "./nearest.ts";
export {
  isLongHost,
  isLoopback,
  isNodeName,
  type NodeName,
  nodeNameProblem,
  parseNodeName,
} from "./node-name.ts";
export { type OptionPath, pathText } from "./option-path.ts";
export { loadOptional } from "./optional-package.ts";
export { promiseOf } from "./promise-of.ts";
export { functionName, registeredName, writtenName } from "./registered-name.ts";
export { closeOldestFirst, onlyRequest, readInTurns, Strangers, takeTurn } from "./strangers.ts";
export type { Timeout } from "./timeout.ts";
