import type { CallProblem, Denial } from "@isthmus/bridge";

/** Says why a signal was denied or dropped. */
export declare function explainDenial(denial: Pick<Denial, "target" | "rule" | "reason">): string;
/** Says what went wrong with some calls, followed by advice if there is any. */
export declare function explainCall(problem: CallProblem): string[];
