import { IsthmusError } from "./errors.ts";
import { invisibleCharacter } from "./text-file.ts";

/** An Erlang node name, split at the `@`. */
export interface NodeName {
  /** The whole name, `name@host`. */
  readonly full: string;
  /** The name that the node registers with epmd. */
  readonly name: string;
  readonly host: string;
}

/** A node name is an atom, and an atom holds at most 255 characters (`MAX_ATOM_CHARACTERS` in erts). */
const MAX_CHARACTERS = 255;

/**
 * Matches text that people accidentally copy along with a node name, such as `RELEASE_NODE=`, `--name` or a
 * trailing comma.
 */
const AROUND = /^(?:export +)?[A-Z_]+=|^--?s?name +|[,;]$/g;
const QUOTED = /^(?::?(["'`])([^"']*)\1|:([\w.@-]+)|(?:iex)?\(([^()]+)\)\d*>?)$/;

/**
 * Extracts a node name from pasted text. It accepts `:"a@10.0.0.5"` from `iex`, `'a@10.0.0.5'` from `erl`,
 * the prompts of both shells, and `"a@10.0.0.5"` or `RELEASE_NODE=a@10.0.0.5` from a script or an environment
 * file. Surrounding spaces are removed, and any other text is returned unchanged.
 */
export function plainNodeName(text: string): string {
  const bare = text.trim().replace(AROUND, "");
  const [, , quoted, atom, prompt] = QUOTED.exec(bare) ?? [];
  return (quoted ?? atom ?? prompt ?? bare).trim();
}

/** Splits and checks a node name. @throws IsthmusError `NODE_NAME_INVALID` */
export function parseNodeName(full: string): NodeName {
  const problem = nodeNameProblem(full);
  if (problem !== undefined) {
    const shown = full.slice(0, 300);
    throw new IsthmusError("NODE_NAME_INVALID", `${JSON.stringify(shown)} ${problem}`, {
      context: { node: shown },
    });
  }
  const at = full.indexOf("@");
  return { full, name: full.slice(0, at), host: full.slice(at + 1) };
}

/** Whether `full` is a valid node name. Never throws. */
export function isNodeName(full: string): boolean {
  return nodeNameProblem(full) === undefined;
}

/**
 * Explains why a node name is invalid, or returns undefined if it is valid. The caller puts the name in front
 * of the explanation to form a sentence. A valid name has exactly one `@`, two non-empty parts, and at most
 * 255 characters.
 */
export function nodeNameProblem(full: string): string | undefined {
  const at = full.indexOf("@");
  const problem =
    at < 0
      ? "it has no '@'"
      : at === 0 || at === full.length - 1
        ? "the part before or after '@' is empty"
        : full.indexOf("@", at + 1) >= 0
          ? "it has more than one '@'"
          : [...full].length > MAX_CHARACTERS
            ? `it is longer than ${MAX_CHARACTERS} characters`
            : hasForbiddenCharacter(full)
              ? "it contains a space, a slash or a control character"
              : /["']|^:/.test(full)
                ? "it contains quotes or starts with a colon"
                : invisibleProblem(full);
  return problem && `is not a node name: ${problem}. Write it as name@host.`;
}

/**
 * Whether a BEAM started with long names (`-name`) accepts this host. The host must contain a dot or be an IP
 * address (`inet_tcp_dist:splitnode/3`). Any other host requires short names (`-sname`).
 */
export function isLongHost(host: string): boolean {
  return host.includes(".") || host.includes(":");
}

/**
 * Explains why a BEAM never connects to a node with this otherwise valid name, or returns undefined if it
 * does. The caller puts the name in front of the explanation.
 */
export function refusedByBeam(full: string): string | undefined {
  const [character] = /[^\w-]/u.exec(full.slice(0, full.indexOf("@"))) ?? [];
  return (
    character &&
    `has "${character}" before the @, so Erlang and Elixir nodes refuse to connect. Use only letters, digits, _ and - there. A host name with dots can go after the @.`
  );
}

/** This machine, as the host of a long and of a short node name. */
export const LOOPBACK_HOST = { long: "127.0.0.1", short: "localhost" } as const;

/**
 * A multicast address that is reserved for documentation (RFC 6676). Linux, macOS and the BSDs refuse a TCP
 * connection to it without sending a packet, whereas the BSDs may dial a broadcast address. Written as one
 * number, it is a short name that needs no lookup.
 */
export const UNDIALABLE_HOST = { long: "233.252.0.1", short: "3925606401" } as const;

/** The host from which discovery may draw conclusions about the machine of our own node. */
export function ownHost(self: string): string {
  const { host } = parseNodeName(self);
  if (host === UNDIALABLE_HOST.long) return LOOPBACK_HOST.long;
  return host === UNDIALABLE_HOST.short ? LOOPBACK_HOST.short : host;
}

/**
 * The address that a node listens on by default, or undefined for all addresses. Only this machine can mean a
 * node that is named after a loopback address. Any other host may be reached through Docker or NAT.
 */
export function defaultListenHost(node: string): string | undefined {
  const { host } = parseNodeName(node);
  return host !== "localhost" && isLoopback(host) ? host : undefined;
}

/** Whether `host` is a loopback name or address. */
export function isLoopback(host: string): boolean {
  return host === "localhost" || host === "::1" || /^127\.\d+\.\d+\.\d+$/.test(host);
}

function invisibleProblem(full: string): string | undefined {
  const found = invisibleCharacter(full);
  return found && `it contains ${found.shown}`;
}

function hasForbiddenCharacter(full: string): boolean {
  for (let i = 0; i < full.length; i++) {
    const c = full.charCodeAt(i);
    // Codes 128 to 159 are control characters too, and terminals interpret them.
    if (c <= 32 || (c >= 127 && c < 160) || c === 47 || c === 92) return true;
  }
  return false;
}
