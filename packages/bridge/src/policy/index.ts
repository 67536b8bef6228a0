/** The policy without a bridge, for programs that check or explain configurations. @packageDocumentation */
export { type Answer, deniedRoutes, type Explained, explain } from "./explain.ts";
export { OPERATIONS, type Operation } from "./operation.ts";
export { type Pattern, pattern } from "./pattern.ts";
export { RESERVED_NAMES } from "./reserved-names.ts";
