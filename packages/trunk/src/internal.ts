/**
 * Exports for the other Isthmus packages only. They may change in any release.
 * @module @isthmus/trunk/internal
 */
export { TRUNK_ERRORS } from "./errors.ts";
export { TRUNK_LOG } from "./log-messages.ts";
export { natsTarget } from "./nats-target.ts";
