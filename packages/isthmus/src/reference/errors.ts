import { BRIDGE_ERRORS } from "@isthmus/bridge/internal";
import { CLIENT_ERRORS } from "@isthmus/client/internal";
import { CORE_ERRORS } from "@isthmus/core/internal";
import { HANDSHAKE_ERRORS } from "@isthmus/dist-handshake/internal";
import { EPMD_ERRORS } from "@isthmus/epmd-client/internal";
import { ETF_ERRORS } from "@isthmus/etf/internal";
import { STRATEGIES_ERRORS } from "@isthmus/strategies/internal";
import { TRUNK_ERRORS } from "@isthmus/trunk/internal";
import { type ErrorFact, type ErrorFacts, WIRE_ERRORS } from "@isthmus/wire/internal";
import { ISTHMUS_ERRORS } from "../errors.ts";

const PACKAGES: readonly ErrorFacts[] = [
  WIRE_ERRORS,
  ETF_ERRORS,
  EPMD_ERRORS,
  HANDSHAKE_ERRORS,
  CORE_ERRORS,
  CLIENT_ERRORS,
  STRATEGIES_ERRORS,
  TRUNK_ERRORS,
  BRIDGE_ERRORS,
  ISTHMUS_ERRORS,
];

/**
 * The error codes of all packages, in alphabetical order. Two packages can each define a meaning for the same
 * code.
 */
export function errorFacts(): ReadonlyMap<string, ReadonlySet<ErrorFact>> {
  const facts = new Map<string, Set<ErrorFact>>();
  for (const [code, fact] of PACKAGES.flatMap((errors) => Object.entries(errors)))
    facts.set(code, (facts.get(code) ?? new Set()).add(fact));
  return new Map(Array.from(facts).sort(([a], [b]) => (a < b ? -1 : 1)));
}
