/** The options that end a wait for an answer or a message. */
interface WaitLimits {
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Drops the limits that a program has left out with `condition && value`. That includes a timeout of `NaN`,
 * which `Number` returns for an unset environment variable.
 */
export function limitsOf({ timeoutMs, signal }: WaitLimits): WaitLimits {
  return { timeoutMs: timeoutMs === 0 ? 0 : timeoutMs || undefined, signal: signal || undefined };
}
