/**
 * Exports for the other Isthmus packages only. They may change in any release.
 * @module @isthmus/client/internal
 */
export { CLIENT_ERRORS } from "./errors.ts";
export { CLIENT_LOG } from "./log-messages.ts";
