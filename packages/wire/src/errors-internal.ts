/**
 * The part of this package that needs no Node.js API, for `@isthmus/etf` in a browser. It may change in any
 * release.
 * @module @isthmus/wire/errors/internal
 */
export { type ErrorOf, IsthmusError, isIsthmusError, newError } from "./errors.ts";
export { codesOf, type ErrorFacts } from "./facts.ts";
