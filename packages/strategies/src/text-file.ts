import { readFileSync, statSync } from "node:fs";
import { open } from "node:fs/promises";
import { decodeText } from "@isthmus/wire/internal";
import { strategiesError } from "./errors.ts";

/** The size limit for every file that a strategy reads. */
export const MAX_FILE_BYTES = 1024 * 1024;
const TOO_LARGE = "it is larger than the limit of 1 MiB";

/**
 * Reads a UTF-8 file. Returns undefined if it does not exist.
 * @throws IsthmusError `DISCOVERY_FAILED` if it is unreadable, larger than 1 MiB, or not UTF-8
 */
export async function readTextFile(path: string): Promise<string | undefined> {
  try {
    await using file = await open(path, "r");
    const buffer = Buffer.alloc(MAX_FILE_BYTES + 1);
    let length = 0;
    for (let read = -1; read !== 0 && length < buffer.length; length += read) {
      read = (await file.read(buffer, length, buffer.length - length)).bytesRead;
    }
    if (length === buffer.length) throw new RangeError(TOO_LARGE);
    return decoded(buffer.subarray(0, length));
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    if (code === "ENOENT" || code === "ENOTDIR") return undefined;
    throw strategiesError(
      "DISCOVERY_FAILED",
      `${path} cannot be read: ${message}. Correct the file or its path.`,
      {
        cause,
        context: { path },
      },
    );
  }
}

/**
 * Reads a file synchronously, for use while options are being checked.
 * @throws Error whose message gives the reason
 */
export function readTextFileSync(path: string): string {
  const stats = statSync(path);
  // Reject devices, because a device such as /dev/zero reports a size of 0 but never ends.
  if (stats.isCharacterDevice()) throw new TypeError("it is a device, not a file");
  if (stats.size > MAX_FILE_BYTES) throw new RangeError(TOO_LARGE);
  return decoded(readFileSync(path));
}

function decoded(bytes: Buffer): string {
  const text = decodeText(bytes);
  if (typeof text !== "string") throw new TypeError(`it ${text.problem}, line ${text.line}`);
  return text;
}

/** Reads a file. @throws IsthmusError `DISCOVERY_FAILED` if the file is missing or cannot be read */
export async function requiredFile(path: string): Promise<string> {
  const text = await readTextFile(path);
  if (text !== undefined) return text;
  const message = `The file ${path} does not exist. Create it, or correct the path.`;
  throw strategiesError("DISCOVERY_FAILED", message, { context: { path } });
}
