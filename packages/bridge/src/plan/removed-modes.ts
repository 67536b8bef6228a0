// A file or a program that relies on a weaker mode would start, and then deny its traffic. So we refuse the
// mode, and say how to move away from it.

const MOVE =
  "First run Isthmus 0.12 with boundary: log, add what its log asks for, and switch to boundary: strict.";

/** The error for each key that names a removed mode. Each follows the key's name. */
export const REMOVED_MODES = {
  boundary: `can only be strict, because the boundary is always on. ${MOVE} If you rely on pids or funs, see "Clusters that trust each other" in the manual.`,
  policyMode:
    "no longer exists, because rules are always enforced. Delete it. To try out a rule, set mode: log on that rule.",
} as const;
