export { RESERVED_NAMES } from "../plan/reserved-names.ts";
