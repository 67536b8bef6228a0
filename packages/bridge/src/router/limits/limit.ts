import type { IsthmusError } from "@isthmus/wire";
import type { BridgeLimits } from "../../plan/options.ts";

/** Why a limit has refused a signal. */
export interface Refusal {
  /** The `code` label of `isthmus_over_limit_total`. */
  readonly code: string;
  /** The explanation for the log. */
  readonly reason: string;
  /** The `reason` label of `isthmus_denied_total`, if that is not the code. */
  readonly label?: string;
  /** The node whose process sent more than a slow receiver could take. */
  readonly heavySender?: string;
}

/** A limit that users can configure. It checks what it counts, and says itself why it refuses a signal. */
export interface Limit {
  /** How much is in use. It reaches 1 when the cluster, or any one of its nodes, is refused. */
  readonly usage: number;
  /** Applies to everything from now on, including the connections that are already open. */
  configure(limits: BridgeLimits): void;
}

/**
 * Describes an error that was thrown while a signal was copied or recorded.
 * @returns undefined unless its code ends in `_LIMIT`
 */
export function refusalOf(error: IsthmusError): Refusal | undefined {
  return error.code.endsWith("_LIMIT") ? { code: error.code, reason: explanationOf(error) } : undefined;
}

/** An error's message without the decoder's advice, which names options that the bridge does not have. */
export function explanationOf({ message }: IsthmusError): string {
  return message.replace(/ Raise max[A-Z][^.]*\./, "");
}
