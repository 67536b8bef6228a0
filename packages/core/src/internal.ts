/**
 * Exports for the other Isthmus packages only. They may change in any release.
 * @module @isthmus/core/internal
 */
export { waitAtMost } from "./calls/draining.ts";
export { logRemoteEvent } from "./calls/remote-log.ts";
export { SIZES } from "./channel/sizes.ts";
export { CORE_ERRORS } from "./errors.ts";
export { CORE_LOG } from "./log-messages.ts";
export { emitGuarded, guarded } from "./node/listeners.ts";
export { elixirText } from "./process/error-text.ts";
export { withActiveSpan } from "./process/spans.ts";
export { contextWith } from "./process/term-shape.ts";
