// Reads an application's libcluster settings, either by interpreting its source with the .exs files in this
// folder, or by asking a running node.

import { type ExecFileException, execFile } from "node:child_process";
import { existsSync, readFileSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { promisify } from "node:util";
import { atom, decode, type Term, Tuple } from "@isthmus/etf";
import { readConfigFile } from "../config/named-file.ts";
import { type IsthmusErrorCode, isthmusError } from "../errors.ts";
import { type NodeAccess, withNode } from "../running-node.ts";

/** The configuration that an application passes to libcluster or skycluster. */
export interface Settings {
  /** libcluster's application environment, as a keyword list. */
  readonly options: Term;
  /** Comments for the top of the generated file. */
  readonly notes: readonly string[];
  /**
   * Topologies that the application defines only under some condition, each paired with that condition. They
   * appear in the generated file as comments.
   */
  readonly others: readonly (readonly [condition: string, topologies: Term])[];
  /** The version of libcluster, if it is known. */
  readonly version: string | undefined;
  /** Whether the values come from a running node, so that none of them refers to a variable. */
  readonly isFinal?: boolean;
}

/** The .exs files that make up the interpreter, in load order. The last file is the entry point. */
const PARTS = [
  "sandbox",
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

const MAX_SECONDS = 120;
const MAX_MEMORY_MIB = 1024;
/**
 * Emulator flags that cap the BEAM's memory. All allocators share one fixed-size area, so the cap also stops
 * a single huge allocation.
 */
const MEMORY_FLAGS = `+MMscs ${MAX_MEMORY_MIB} +MMsco true +MMscrpm false +Musac false`;
const ADVICE =
  "Use --env to set the application's environment variables, or use --node to read the settings from a running node.";

/**
 * Finds a project's libcluster settings by running our interpreter on its source. This needs `elixir`.
 * @param given a configuration file, a module's file, or a project folder
 * @param env the values of `--env`: `NAME=VALUE`, or `NAME` for an unset variable. Variables that are not
 * listed appear as `${NAME}` in the output
 * @throws IsthmusError `CONFIG_UNREADABLE`, `ELIXIR_MISSING`, `ELIXIR_INVALID`, `ELIXIR_FAILED`
 */
export async function evaluate(given: string, env: readonly string[]): Promise<Settings> {
  const file = startFile(given);
  readConfigFile(file);
  // There, elixir is a batch file, and our interpreter is also too long for a command line.
  if (process.platform === "win32")
    throw isthmusError(
      "ELIXIR_MISSING",
      "On Windows, convert cannot run Elixir to read a project's source. Use --node to read the settings from a running node, or run convert in WSL.",
    );
  // Pass the source to `elixir -e`, because in the standalone binary the .exs files are not on disk.
  const script = PARTS.map((part) =>
    readFileSync(new URL(`../../src/convert/${part}.exs`, import.meta.url), "utf8"),
  );
  const arguments_ = ["--erl", `+S 1 +fnu ${MEMORY_FLAGS}`, "-e", script.join("\n"), "--", file, ...env];
  const { stdout } = await promisify(execFile)("elixir", arguments_, {
    // Keep the BEAM from writing erl_crash.dump into the project if it runs out of memory.
    env: { ...process.env, ERL_CRASH_DUMP_SECONDS: "0" },
    maxBuffer: 2 ** 26,
    timeout: MAX_SECONDS * 1000,
    // With SIGTERM, the BEAM would exit with status 0, and a timeout would look like success.
    killSignal: "SIGKILL",
  }).catch((cause: ExecFileException) => Promise.reject(failure(file, cause)));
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

function startFile(given: string): string {
  if (existsSync(join(given, "mix.exs"))) return join(given, "mix.exs");
  if (!existsSync(given) || !statSync(given).isDirectory()) return given;
  const message = `The folder ${given} has no mix.exs. Pass the folder of a Mix project, or an Elixir file in the project. To read the settings from a running node instead, use --node.`;
  throw isthmusError("CONFIG_UNREADABLE", message, { context: { file: given } });
}

function failure(file: string, cause: ExecFileException): Error {
  if (cause.code === "ENOENT") {
    const message =
      "There is no elixir in PATH. Install Elixir 1.14 or later, or use --node to read the settings from a running node.";
    return isthmusError("ELIXIR_MISSING", message);
  }
  if (cause.killed)
    return isthmusError(
      "ELIXIR_FAILED",
      `Evaluating ${file} took more than ${MAX_SECONDS} seconds. ${ADVICE}`,
    );
  if (/Cannot (re)?allocate|no more index entries/.test(`${cause.stderr}`))
    return isthmusError(
      "ELIXIR_FAILED",
      `Evaluating ${file} needs more memory than the limit of 1 GiB. ${ADVICE}`,
    );
  return isthmusError("ELIXIR_FAILED", `elixir failed: ${cause.stderr}`, { cause });
}

/** Reads libcluster's version from the nearest `mix.lock` in this folder or above it. */
function lockedVersion(folder: string): string | undefined {
  const lock = join(folder, "mix.lock");
  if (existsSync(lock))
    return /"libcluster": \{:hex, :libcluster, "([^"]+)"/.exec(readFileSync(lock, "utf8"))?.[1];
  return dirname(folder) === folder ? undefined : lockedVersion(dirname(folder));
}

/**
 * Reads libcluster's configuration from a running node.
 * @throws IsthmusError if connecting to the node or calling it fails
 */
export function ask(name: string, access: NodeAccess): Promise<Settings> {
  return withNode(name, access, async (_, call) => {
    const version = await call("application", "get_key", [atom("libcluster"), atom("vsn")]);
    return {
      options: await call("application", "get_all_env", [atom("libcluster")]),
      notes: ["These values come from a running node, so they may include secrets."],
      others: [],
      isFinal: true,
      version: version instanceof Tuple ? Buffer.from(version.elements[1] as number[]).toString() : undefined,
    };
  });
}
