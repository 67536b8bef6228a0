import { type ExecFileException, execFile } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { promisify } from "node:util";
import { atom, decode, type Term, Tuple } from "@isthmus/etf";
import { readConfigFile } from "../config/named-file.ts";
import { type IsthmusErrorCode, isthmusError } from "../errors.ts";
import { askNode } from "../running-node.ts";

/** What libcluster or skycluster is given. */
export interface Settings {
  /** The options of the application, a keyword list. */
  readonly options: Term;
  /** What the reader of the configuration should know. */
  readonly notes: readonly string[];
  /** The topologies that there are under another condition. */
  readonly others: readonly (readonly [condition: string, topologies: Term])[];
  /** The version of libcluster, if it is known. */
  readonly version: string | undefined;
}

/** The parts of the Elixir program, which starts in the last one. */
const PARTS = [
  "value",
  "library",
  "pattern",
  "interpreter",
  "project",
  "configuration",
  "supervision",
  "strategy",
  "topologies",
];

/**
 * Has `elixir` follow the application that a file belongs to.
 * @param given a configuration, a module, or the folder of a project
 * @param env `NAME=VALUE`, or `NAME` for a variable that is not set; others stay variables
 * @throws IsthmusError `CONFIG_UNREADABLE`, `ELIXIR_MISSING`, `ELIXIR_INVALID`, `ELIXIR_FAILED`
 */
export async function evaluate(given: string, env: readonly string[]): Promise<Settings> {
  const file = existsSync(join(given, "mix.exs")) ? join(given, "mix.exs") : given;
  readConfigFile(file);
  // as text: the self-contained program has no such file
  const script = PARTS.map((part) =>
    readFileSync(new URL(`../../src/convert/${part}.exs`, import.meta.url), "utf8"),
  );
  const arguments_ = ["--erl", "+S 1 +fnu", "-e", script.join("\n"), "--", file, ...env];
  // after SIGTERM the BEAM would end with status 0
  const limits = { maxBuffer: 2 ** 26, timeout: 120_000, killSignal: "SIGKILL" } as const;
  const run = promisify(execFile)("elixir", arguments_, limits);
  const { stdout } = await run.catch((cause: ExecFileException) => {
    if (cause.killed)
      throw isthmusError(
        "ELIXIR_FAILED",
        `Following ${file} takes too long. Give variables with --env, or ask a running node with --node.`,
      );
    if (cause.code !== "ENOENT")
      throw isthmusError("ELIXIR_FAILED", `elixir failed: ${cause.stderr}`, { cause });
    const message =
      "There is no elixir in PATH. Install Elixir 1.14 or later, or ask a running node with --node.";
    throw isthmusError("ELIXIR_MISSING", message);
  });
  const answer = decode(Buffer.from(stdout.trimEnd().split("\n").at(-1)!, "base64")) as Tuple;
  const [, options, notes, others] = answer.elements as [Term, Term, Term, Tuple[]];
  if (answer.elements[0] === atom("ok")) {
    return {
      options,
      notes: (notes as readonly Buffer[]).map(String),
      others: others.map(({ elements: [condition, topologies] }) => [String(condition), topologies!]),
      version: lockedVersion(dirname(resolve(file))),
    };
  }
  throw isthmusError(String(options) as IsthmusErrorCode, String(notes), { context: { file } });
}

/** The version of libcluster in the `mix.lock` of the project that a folder belongs to. */
function lockedVersion(folder: string): string | undefined {
  const lock = join(folder, "mix.lock");
  if (existsSync(lock))
    return /"libcluster": \{:hex, :libcluster, "([^"]+)"/.exec(readFileSync(lock, "utf8"))?.[1];
  return dirname(folder) === folder ? undefined : lockedVersion(dirname(folder));
}

/**
 * Asks a running node, in which everything has a value.
 * @param cookieFile the file with its cookie; without one the cookie of this user
 * @throws IsthmusError the codes of connections and calls
 */
export function ask(name: string, cookieFile: string | undefined): Promise<Settings> {
  return askNode(name, cookieFile, async (call) => {
    const version = await call("application", "get_key", [atom("libcluster"), atom("vsn")]);
    return {
      options: await call("application", "get_all_env", [atom("libcluster")]),
      notes: ["These are the values of a running node: there may be secrets among them."],
      others: [],
      version: version instanceof Tuple ? Buffer.from(version.elements[1] as number[]).toString() : undefined,
    };
  });
}
