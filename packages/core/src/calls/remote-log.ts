import { Atom, atom, inspectTerm, Pid, type Term, TermMap, Tuple } from "@isthmus/etf";
import type { Logger, LogMethod } from "@isthmus/wire";
import { charsText, formatText } from "./io-format.ts";

const LOG = atom("log");
/** Longer log messages are truncated to this length. */
const MAX_TEXT = 64 * 1024;
const LEVELS: Readonly<Record<string, keyof Logger>> = {
  emergency: "error",
  alert: "error",
  critical: "error",
  error: "error",
  warning: "warn",
  notice: "info",
  info: "info",
  debug: "debug",
};

/**
 * Logs an event from another node's `logger`. A node forwards an event to us if the process that logged it
 * has our group leader. The event is `{log, Level, Format, Args, Meta}`, `{log, Level, Report, Meta}` or
 * `{log, Level, String, Meta}`.
 * @param node the node that sent the message
 * @returns false if the message is not a log event
 */
export function logRemoteEvent(logger: Logger, node: string, message: Term): boolean {
  if (!(message instanceof Tuple) || message.elements[0] !== LOG) return false;
  const [, level, event, second] = message.elements as readonly Term[];
  const known = level instanceof Atom && Object.hasOwn(LEVELS, level.text) ? LEVELS[level.text] : undefined;
  if (known === undefined || event === undefined || second === undefined || message.size > 5) return false;
  const text = message.size === 5 ? formatted(event, second) : eventText(event);
  write(logger[known], node, text, message.elements.at(-1) as Term);
  return true;
}

/** Logs an error message that another node sent to our `auth` server. */
export function logRemoteError(logger: Logger, node: string, format: Term, args: Term): void {
  write(logger.error, node, formatted(format, args), []);
}

function write(log: LogMethod, node: string, text: string, meta: Term): void {
  const of = (key: string): Term | undefined => (meta instanceof TermMap ? meta.get(atom(key)) : undefined);
  const pid = of("pid");
  const mfa = of("mfa");
  const from = mfa instanceof Tuple && mfa.size === 3 ? { from: mfa.elements.map(termText).join(":") } : {};
  const process = pid instanceof Pid ? { pid: termText(pid) } : {};
  const cut = text.length > MAX_TEXT ? `${text.slice(0, MAX_TEXT)}...` : text;
  log({ node, ...process, ...from, text: cut }, "remote function logged");
}

function formatted(format: Term, args: Term): string {
  try {
    return formatText(format, args).trimEnd();
  } catch {
    return `${eventText(format)} ${termText(args)}`;
  }
}

/** Formats a log event, which is either a string or a report (a map or a list of pairs). */
function eventText(event: Term): string {
  if (event instanceof TermMap) {
    const [format, args] = [event.get(atom("format")), event.get(atom("args"))];
    // Reports from `error_logger` carry a format and its arguments.
    if (format !== undefined && Array.isArray(args)) return formatted(format, args);
  }
  try {
    return charsText(event);
  } catch {
    return termText(event);
  }
}

function termText(term: Term): string {
  return inspectTerm(term, { maxLength: MAX_TEXT, unicode: true });
}
