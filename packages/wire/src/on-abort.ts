interface Waiting {
  readonly callbacks: Set<() => void>;
  readonly listener: () => void;
}

const waiting = new WeakMap<AbortSignal, Waiting>();

/**
 * Calls `callback` when a signal is aborted from now on. All callbacks of a signal share one listener,
 * because Node.js searches a signal's listeners whenever one is added or removed.
 * @returns a function that removes the callback
 */
export function onAbort(signal: AbortSignal | undefined, callback: () => void): () => void {
  if (signal === undefined) return () => undefined;
  const { callbacks, listener } = waiting.get(signal) ?? listenTo(signal);
  callbacks.add(callback);
  return () => {
    if (!callbacks.delete(callback) || callbacks.size > 0) return;
    // A listener would keep a signal of `AbortSignal.any` or `AbortSignal.timeout` in memory.
    signal.removeEventListener("abort", listener);
    waiting.delete(signal);
  };
}

function listenTo(signal: AbortSignal): Waiting {
  const callbacks = new Set<() => void>();
  const listener = (): void => {
    for (const callback of [...callbacks]) if (callbacks.has(callback)) callback();
  };
  signal.addEventListener("abort", listener, { once: true });
  waiting.set(signal, { callbacks, listener });
  return { callbacks, listener };
}

/**
 * Runs `work` with a signal that is aborted when one of `signals` is. Use this instead of `AbortSignal.any`
 * in a loop. Each result of that function stays in memory while it has a listener.
 */
export async function withAnySignal<T>(
  signals: readonly (AbortSignal | undefined)[],
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const combined = new AbortController();
  const removals = signals.map((signal) => {
    const abort = (): void => combined.abort(signal?.reason);
    if (signal?.aborted) abort();
    return onAbort(signal, abort);
  });

  try {
    return await work(combined.signal);
  } finally {
    for (const remove of removals) remove();
  }
}
