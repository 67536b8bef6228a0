// What clients and bridges both know about a call's context. `beam/src/isthmus_call.erl` describes the
// protocol.

import { atom } from "@isthmus/etf";

/** The names and limits of the protocol. */
export const CALL_CONTEXT = {
  /** The spawn option `{isthmus, {TimeLeft, [{Key, Value}]}}`. */
  option: atom("isthmus"),
  module: atom("isthmus_call"),
  run: atom("run"),
  report: atom("report"),
  infinity: atom("infinity"),
  maxValueBytes: 256,
} as const;

/** Loggers and error trackers would crash on a caller's text under these keys, or believe it. */
const LOGGER_KEYS: ReadonlySet<string> = new Set(
  (
    "pid gl time mfa file line domain report_cb error_logger logger_formatter level erl_level msg " +
    "crash_reason ansi_color application module function initial_call registered_name process_label " +
    "callers ancestors conn sentry internal_log_event"
  ).split(" "),
);

/** Whether a key may become part of a function's Logger metadata. */
export function isContextKey(key: string): boolean {
  return /^[a-z]\w{0,63}$/.test(key) && !LOGGER_KEYS.has(key);
}

/** Whether a string is short, and can neither start a new line of a log nor change how one is displayed. */
export function isContextValue(text: string): boolean {
  return (
    /^[^\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]+$/u.test(text) &&
    Buffer.byteLength(text) <= CALL_CONTEXT.maxValueBytes
  );
}
