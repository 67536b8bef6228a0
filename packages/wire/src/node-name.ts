import { IsthmusError } from "./errors.ts";
import { invisibleCharacter } from "./text-file.ts";

/** A full Erlang node name in its two parts. */
export interface NodeName {
  /** The whole name, `name@host`. */
  readonly full: string;
  /** The name that the node registers with epmd. */
  readonly name: string;
  readonly host: string;
}

/** An atom holds at most 255 characters (erts `MAX_ATOM_CHARACTERS`). */
const MAX_CHARACTERS = 255;

/** What is copied with a name: the variable or flag before it, the comma after it. */
const AROUND = /^(?:export +)?[A-Z_]+=|^--?s?name +|[,;]$/g;
const QUOTED = /^(?::?(["'`])([^"']*)\1|:([\w.@-]+)|(?:iex)?\(([^()]+)\)\d*>?)$/;

/**
 * A node name as people copy it: `:"a@10.0.0.5"` from `iex`, `'a@10.0.0.5'` from `erl`, the prompt of either, `"a@10.0.0.5"` or
 * `RELEASE_NODE=a@10.0.0.5` from a shell or an environment file, with spaces around it. Other text stays as it is.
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

/** True when `full` is a valid node name; never throws. */
export function isNodeName(full: string): boolean {
  return nodeNameProblem(full) === undefined;
}

/**
 * Why `full` is not a node name, the rest of a sentence; undefined when it is one: exactly one `@`, neither part empty, at most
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
                ? "it contains quotes, or the colon of an atom"
                : invisibleProblem(full);
  return problem && `is not a node name: ${problem}. Write it as name@host.`;
}

/**
 * Whether a BEAM started with long names (`-name`) accepts this host: it has a dot or is an IP address
 * (`inet_tcp_dist:splitnode/3`). A BEAM with short names accepts the others.
 */
export function isLongHost(host: string): boolean {
  return host.includes(".") || host.includes(":");
}

/** Whether `host` is this machine by its loopback. */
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
    // 128 to 159 are control characters, too: terminals act on them
    if (c <= 32 || (c >= 127 && c < 160) || c === 47 || c === 92) return true;
  }
  return false;
}
