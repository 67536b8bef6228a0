interface Waiting {
  readonly callbacks: Set<() => void>;
  readonly listener: () => void;
}

const waiting = new WeakMap<AbortSignal, Waiting>();

/**
 * Calls `callback` when a signal is aborted from now on. All callbacks of a signal share one listener, because Node.js
 * searches a signal's listeners whenever one is added or removed.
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
