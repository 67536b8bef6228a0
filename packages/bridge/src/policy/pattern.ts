export { anyMatches, groupPattern, nameByPattern, type Pattern, pattern } from "../plan/pattern.ts";
