// The format of the state file. All future releases must be able to read format 1.

import { readFileSync, statSync } from "node:fs";
import { bridgeError } from "../errors.ts";

export const KEY_BYTES = 32;
export const FORMAT = "isthmus state 1";

/** `[index, cluster, node, creation, ...range]` */
export type SavedNode = readonly [number, string, string, number, ...number[]];

/**
 * The saved state of each cluster. `next` is an index that has never been assigned, and `nodes` holds the
 * entries of the creation map.
 */
export type SavedClusters = Readonly<
  Record<string, { readonly next: number; readonly nodes: readonly SavedNode[] }>
>;

interface SavedState {
  readonly form: typeof FORMAT;
  readonly key: string;
  readonly clusters: SavedClusters;
}

/**
 * Reads and validates the state file.
 * @returns undefined if the file does not exist
 * @throws IsthmusError `STATE_FILE_FAILED`
 */
export function readState(path: string): SavedState | undefined {
  let text: string;
  try {
    text = readFileSync(path, "utf8");
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw stateError(path, "cannot be read", cause);
  }
  if (process.platform !== "win32" && (statSync(path).mode & 0o007) !== 0)
    throw stateError(path, `contains a secret key, but all users have access to it. Run chmod o= ${path}`);
  try {
    const state = JSON.parse(text) as SavedState;
    if (isState(state)) return state;
  } catch {
    // Invalid JSON is reported below.
  }
  throw stateError(
    path,
    "is damaged, or was written by an incompatible version. Remove it, and the bridge will create a new one",
  );
}

function isState(state: SavedState): boolean {
  return (
    state.form === FORMAT &&
    Buffer.from(state.key, "base64").length === KEY_BYTES &&
    Object.values(state.clusters).every(
      ({ next, nodes }) =>
        isWord(next) &&
        nodes.every(
          ([index, cluster, node, ...numbers]) =>
            isWord(index) &&
            typeof cluster === "string" &&
            typeof node === "string" &&
            numbers.length === 13 &&
            numbers.every(isWord),
        ),
    )
  );
}

function isWord(value: unknown): boolean {
  return Number.isInteger(value) && (value as number) >= 0 && (value as number) < 2 ** 32;
}

/** Advice for system errors whose own message does not say what to do. */
const ADVICE: Readonly<Record<string, string>> = {
  EACCES: "Make sure that the bridge's user can read and write the file and its folder",
  EPERM: "Make sure that the bridge's user can read and write the file and its folder",
  ENOENT: "Create the file's folder first",
};

/** @param cause a system error, whose message is appended to `what` */
export function stateError(path: string, what: string, cause?: unknown): Error {
  const { code = "", message = "" } = (cause ?? {}) as NodeJS.ErrnoException;
  const reason = [cause === undefined ? what : `${what}: ${message}`, ADVICE[code]].filter(Boolean);
  return bridgeError("STATE_FILE_FAILED", `The state file ${path} ${reason.join(". ")}.`, {
    cause,
    context: { path },
  });
}
