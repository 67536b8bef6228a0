// The benchmarks export OTP's functions, open pids and use plain trunks, which a bridge refuses unless told.
import { RISKS } from "../packages/wire/dist/internal.js";

/** Marks an entry that has no risk. A thousand lists of risks would exceed the limit on a file's size. */
export const NO_RISK = { accept_warnings: undefined };

/** The text of a configuration in which every entry without its own `accept_warnings` accepts every risk. */
export function acceptingRisks(configuration) {
  const copy = structuredClone(configuration);
  const { clusters, routes, groups, policy, trunk } = copy;
  const entries = [clusters, routes, groups, policy, trunk?.sites].flatMap((all) => Object.values(all ?? {}));
  for (const entry of trunk === undefined ? entries : [trunk, ...entries])
    if (!("accept_warnings" in entry)) entry.accept_warnings = [...RISKS];
  return JSON.stringify(copy);
}
