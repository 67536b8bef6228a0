// Import `performance`, because the global `performance` is a getter, which is slow.
import { performance } from "node:perf_hooks";
import { nextTurn } from "./event-loop.ts";
import { realTime } from "./real-time.ts";

/** A running timer. */
export interface Timer {
  /** Prevents the callback from running. It is safe to call this more than once. */
  cancel(): void;
}

/** An injectable source of time, so that protocol code can be tested without waiting. */
export interface Clock {
  /** Milliseconds on a monotonic clock. Only differences are meaningful. */
  now(): number;
  /** Calls `run` once, `ms` milliseconds from now. */
  after(ms: number, run: () => void, options?: TimerOptions): Timer;
}

/** How a timer fits into the event loop. */
export interface TimerOptions {
  /**
   * Whether the timer keeps the process running. Set it when the program is awaiting the result.
   * @default false
   */
  readonly keepAlive?: boolean | undefined;
  /**
   * Whether to read pending input before the callback runs. Set it for a deadline. If the program was busy,
   * the answer may have arrived in time and still be unread. @default false
   */
  readonly afterInput?: boolean | undefined;
}

/**
 * The longest delay that a Node.js timer supports, about 25 days. A timer with a longer delay fires
 * immediately.
 */
const MAX_TIMER_MS = 2 ** 31 - 1;

/** The real clock. It uses the global timers, so a test's fake timers can advance it. */
export const systemClock: Clock = clockWith(globalThis);

/** The clock for nodes and their connections. A test's fake timers advance only its deadlines. */
export const connectionClock: Clock = clockWith(realTime);

type Timers = Pick<typeof realTime, "setTimeout" | "clearTimeout">;

function clockWith(timers: Timers): Clock {
  return {
    now: () => performance.now(),
    after(ms, run, { keepAlive = false, afterInput = false } = {}) {
      return afterInput ? deadline(ms, run, keepAlive) : start(timers, ms, run, keepAlive);
    },
  };
}

function start({ setTimeout, clearTimeout }: Timers, ms: number, run: () => void, keepAlive: boolean): Timer {
  // After the process was frozen, a time may already have passed, and Node.js warns of a negative delay.
  const handle = setTimeout(run, Math.min(Math.max(0, ms), MAX_TIMER_MS));
  if (!keepAlive) handle.unref();
  return {
    cancel() {
      // Node.js discards its list of the timers with one duration when the last referenced one is cleared. A
      // single caller would then build that list again for each call. Under jsdom, a handle is only a number.
      handle.unref?.();
      clearTimeout(handle);
    },
  };
}

/** A timer that fires this late shows that the event loop was blocked. */
const BLOCKED_MS = 5;
/**
 * The longest time that a deadline allows for reading the input that piled up while the event loop was
 * blocked.
 */
const CATCH_UP_MS = 250;

function deadline(ms: number, run: () => void, keepAlive: boolean): Timer {
  const due = performance.now() + ms;
  let timer: Timer | undefined;
  const expired = (): void => {
    const lateMs = performance.now() - due;
    nextTurn(() => {
      if (timer === undefined) return;
      if (lateMs < BLOCKED_MS) run();
      else timer = connectionClock.after(Math.min(lateMs, CATCH_UP_MS), run, { keepAlive });
    });
  };
  // Deadlines use the global timers, so that a test can skip to the timeout of a call.
  timer = start(globalThis, ms, expired, keepAlive);
  return {
    cancel() {
      timer?.cancel();
      timer = undefined;
    },
  };
}

/** Resolves after `ms` milliseconds, or when `signal` is aborted. */
export function pause(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      timer.cancel();
      signal?.removeEventListener("abort", end);
      resolve();
    };
    const timer = clock.after(ms, end);
    if (signal?.aborted) end();
    else signal?.addEventListener("abort", end);
  });
}

/** Bounds of {@link backoffDelay}, in milliseconds. */
export interface BackoffOptions {
  /** Upper bound of the delay before the first retry. */
  readonly firstMs: number;
  /** Upper bound of every delay. */
  readonly maxMs: number;
}

/**
 * Returns the delay before retry number `attempt`, counted from 0. The upper bound doubles with each attempt,
 * and the delay is a random value between half the bound and the bound, so that many clients do not retry at
 * the same moment.
 * @param random a number in [0, 1)
 */
export function backoffDelay(attempt: number, options: BackoffOptions, random: number): number {
  const ceiling = Math.min(options.maxMs, options.firstMs * 2 ** Math.min(attempt, 30));
  return Math.round(ceiling / 2 + (ceiling / 2) * random);
}
