// An `rpc` rule without `nodes` exports nothing. It adds keys such as `audit` to functions that a route exports,
// and that route keeps choosing the node.

import { groupBy } from "./group-by.ts";
import { type FunctionPattern, functionPattern } from "./mfa.ts";
import type { AnyRouteOptions, PolicyRule } from "./options.ts";

/** Whether one pattern's function name includes the other's, for the same module and a common arity. */
export function sharesFunctions(one: FunctionPattern, other: FunctionPattern): boolean {
  return (
    one.module === other.module &&
    (one.arity === undefined || other.arity === undefined || one.arity === other.arity) &&
    (one.function.matches(other.function.text) || other.function.matches(one.function.text))
  );
}

/** The functions that routes export. Invalid ones are skipped, because they have errors of their own. */
export class RoutedFunctions {
  readonly #byModule: ReadonlyMap<string, readonly { route: AnyRouteOptions; pattern: FunctionPattern }[]>;

  constructor(routes: readonly AnyRouteOptions[]) {
    const all = routes.flatMap((route) => {
      const pattern = route.function && functionPattern(route.function);
      return typeof pattern === "object" ? [{ route, pattern }] : [];
    });
    this.#byModule = groupBy(all, ({ pattern }) => [pattern.module]);
  }

  /** Whether a route between the rule's clusters exports a function that the entry `text` of the rule names. */
  has({ from, to = [] }: PolicyRule, text: string): boolean {
    const wanted = functionPattern(text);
    if (typeof wanted === "string") return false;

    return (this.#byModule.get(wanted.module) ?? []).some(
      ({ route, pattern }) =>
        to.includes(route.to) && (from?.includes(route.from) ?? true) && sharesFunctions(pattern, wanted),
    );
  }
}
