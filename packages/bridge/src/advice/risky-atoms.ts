// Decides which atoms we advise a user to list for an untrusted cluster. The sender chooses the atoms that
// the log suggests, so a module of OTP is advised only if we know that its job is not to run code.

import { shippedWith } from "../plan/standard-modules.ts";

/**
 * The modules of OTP that neither evaluate nor load code, nor exist to call a function that their caller
 * names.
 */
const PLAIN_MODULES: ReadonlySet<string> = new Set(
  [
    "array atomics base64 binary calendar counters crypto diameter dict digraph et filename ftp gb_sets gb_trees gl",
    "graph group instrument json kernel lists maps math orddict ordsets proplists public_key queue rand random re",
    "records scheduler sets socket sofs ssl string tags unicode uri_string user versions zip zlib zstd",
  ].flatMap((line) => line.split(" ")),
);

/**
 * `shippedWith` takes these for modules by their first letters. In data, they are words such as `USD` or
 * `ssl_mode`.
 */
const ORDINARY_WORD = /^(?:[A-Z]|(?:tls|ssl_mode|tls_version|ssh_key)$)/;

/** Whether an atom names a module of OTP, but may be listed all the same. */
export function isPlainModule(name: string): boolean {
  return PLAIN_MODULES.has(name);
}

/** Why an untrusted cluster should not be allowed to send an atom, or undefined. */
export function riskOfAtom(name: string): string | undefined {
  if (name === "__struct__") return "can turn a map that your code builds into a struct";
  if (name === "error_info") return "can make a stack trace name a function";
  if (name === "safe") return "lets a value pose as HTML, which Phoenix puts into a page without escaping it";
  if (name === "file")
    return "is the name of a module, and also lets a value pose as a stack trace that forges lines in your log";

  const isShipped = !ORDINARY_WORD.test(name) && shippedWith(name) !== undefined;
  return name.startsWith("Elixir.") || (isShipped && !isPlainModule(name))
    ? "is the name of a module, which a library may call"
    : undefined;
}
