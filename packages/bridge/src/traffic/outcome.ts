/**
 * How a call ended:
 * - `timeout`: the caller stopped waiting or exited.
 * - `exit`: the server exited.
 * - `error`, `throw` or `exit`: a function raised an exception of that class.
 * - `refused`: the policy denied the reply.
 * - `unanswered`: a caller without a monitor got no reply.
 */
export type Outcome =
  | "ok"
  | "timeout"
  | "denied"
  | "refused"
  | "noproc"
  | "noconnection"
  | "system_limit"
  | "error"
  | "throw"
  | "exit"
  | "unanswered";

/**
 * A function may return its result with `throw`. Any other exception is a failure, like a server that
 * crashes.
 */
export function isAnswer(outcome: Outcome): boolean {
  return outcome === "ok" || outcome === "throw";
}
