import { onTestFinished, vi } from "vitest";

/**
 * Fakes the timers as `jest.useFakeTimers()` does, until the test ends. Unlike Vitest, Jest also replaces
 * `queueMicrotask`, and `nextTick` in the copy of `process` that a test and its packages see.
 */
export function useJestTimers(): void {
  const never = (): void => undefined;
  vi.useFakeTimers();
  vi.stubGlobal("queueMicrotask", never);
  // Vitest puts the real `nextTick` back whenever it reports progress, so assignments are ignored.
  vi.stubGlobal("process", Object.create(process, { nextTick: { get: () => never, set: never } }));
  onTestFinished(() => {
    vi.unstubAllGlobals();
    vi.useRealTimers();
  });
}
