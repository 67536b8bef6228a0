import type { Logger } from "@isthmus/wire";
import { pino, stdSerializers, stdTimeFunctions } from "pino";
import { printable } from "./printable.ts";

export interface LogOptions {
  readonly level: "debug" | "info" | "warn" | "error" | "silent";
  /** `auto`: `pretty` on a terminal, `json` otherwise. */
  readonly format: "auto" | "json" | "pretty";
  /** @default standard output */
  readonly stream?: { write(line: string): unknown; readonly isTTY?: boolean } | undefined;
  /** @default process.env */
  readonly env?: Readonly<Record<string, string | undefined>> | undefined;
}

/** The value of a key that matches this pattern is never logged, however deeply it is nested. */
const SECRET_KEY = /cookie|secret|token|passw|passphrase|private_?key/i;
const HIDDEN = "[hidden]";
/** Values that are nested deeper than this are logged as `[...]`. */
const MAX_DEPTH = 6;

const COLOURS: Readonly<Record<string, number>> = { debug: 36, info: 32, warn: 33, error: 31 };
const DIM = 2;

/**
 * Creates the CLI's logger. In the `json` format, each line is an object with `level`, `time` (ISO 8601,
 * UTC), `msg` and the fields. The `pretty` format uses colour on a terminal, unless `NO_COLOR` is set or
 * `TERM` is `dumb`.
 */
export function createLogger(options: LogOptions): Logger {
  const stream = options.stream ?? process.stdout;
  const env = options.env ?? process.env;
  const terminal = stream.isTTY === true;
  const pretty = options.format === "pretty" || (options.format === "auto" && terminal);
  const colour = terminal && !env["NO_COLOR"] && env["TERM"] !== "dumb";
  return pino(
    {
      level: options.level,
      base: null,
      timestamp: stdTimeFunctions.isoTime,
      // `withoutSecrets` has already expanded the error, and pino would change the copy's type to `Object`.
      serializers: { err: (err: unknown) => err },
      formatters: {
        level: (level) => ({ level }),
        log: (fields) => withoutSecrets(fields, 0) as Record<string, unknown>,
      },
    },
    // a peer's name may contain terminal control characters, and JSON does not escape all of them
    { write: (line) => stream.write(pretty ? readable(line, colour) : `${printable(line.trimEnd())}\n`) },
  );
}

/**
 * Turns a JSON line into `12:00:00.000 warn  node disconnected cluster=shop node=shop1@host`, in local time.
 */
export function readable(line: string, colour: boolean): string {
  const entry = JSON.parse(line) as Record<string, unknown>;
  const { level, time, msg, err, ...others } = entry;
  const stack = typeof err === "object" && err !== null && "stack" in err ? String(err.stack) : undefined;
  // A program can throw any value, and only an error has a stack.
  const fields = err === undefined || stack !== undefined ? others : { ...others, err };
  const paint = (text: string, code: number): string => (colour ? `\u001b[${code}m${text}\u001b[0m` : text);
  const parts = [
    paint(clockTime(String(time)), DIM),
    paint(String(level).padEnd(5), COLOURS[String(level)] ?? 0),
    printable(typeof msg === "string" ? msg : ""),
    ...Object.entries(fields).map(
      ([key, value]) => `${paint(`${key}=`, DIM)}${key === "reason" ? indented(value) : shown(value)}`,
    ),
  ];
  const end = stack === undefined ? "" : `\n${stack.split("\n").map(printable).join("\n")}`;
  return `${parts.join(" ")}${end}\n`;
}

/**
 * Formats a multi-line reason to go below its log line. The indentation keeps text from a peer from looking
 * like a separate log line.
 */
function indented(reason: unknown): string {
  if (typeof reason !== "string" || !reason.includes("\n")) return shown(reason);
  return ["", ...reason.split("\n")].map(printable).join("\n    ");
}

function shown(value: unknown): string {
  if (typeof value !== "string") return printable(JSON.stringify(value) ?? "undefined");
  const plain = value !== "" && printable(value) === value && !/[\s"=]/.test(value);
  return plain ? value : printable(JSON.stringify(value));
}

function clockTime(iso: string): string {
  const time = new Date(iso);
  const two = (n: number): string => String(n).padStart(2, "0");
  const milliseconds = String(time.getMilliseconds()).padStart(3, "0");
  return `${two(time.getHours())}:${two(time.getMinutes())}:${two(time.getSeconds())}.${milliseconds}`;
}

/** Copies a value without its secrets. Errors become plain objects, with their fields and causes. */
function withoutSecrets(value: unknown, depth: number): unknown {
  if (typeof value === "bigint") return value.toString();
  if (typeof value !== "object" || value === null) return value;
  if (depth >= MAX_DEPTH) return "[...]";
  if (Error.isError(value)) return withoutSecrets({ ...stdSerializers.err(value) }, depth + 1);
  if (Array.isArray(value)) return value.map((item) => withoutSecrets(item, depth + 1));
  if ("toJSON" in value && typeof value.toJSON === "function") return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => [
      key,
      SECRET_KEY.test(key) ? HIDDEN : withoutSecrets(item, depth + 1),
    ]),
  );
}
