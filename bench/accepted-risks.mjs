// The benchmarks export OTP's functions, open pids and use plain trunks, which a bridge refuses unless told.
import { RISKS } from "../packages/wire/dist/internal.js";

/** The text of a configuration in which every entry accepts every risk. */
export function acceptingRisks(configuration) {
  // A checkout of 0.12 has the boundary only with this key.
  const copy = JSON.parse(JSON.stringify({ boundary: "strict", ...configuration }));
  const { clusters, routes, groups, policy, trunk } = copy;
  const entries = [clusters, routes, groups, policy, trunk?.sites].flatMap((all) => Object.values(all ?? {}));
  for (const entry of trunk === undefined ? entries : [trunk, ...entries]) entry.accept_warnings = [...RISKS];
  return JSON.stringify(copy);
}
