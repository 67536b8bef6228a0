import { open } from "node:fs/promises";
import { decodeText, NOT_UTF8, readUserFile } from "@isthmus/wire/internal";
import { strategiesError } from "./errors.ts";

/** The size limit for every file that a strategy reads. */
export const MAX_FILE_BYTES = 1024 * 1024;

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
    if (length === buffer.length) throw new RangeError("it is larger than the limit of 1 MiB");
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
  const file = readUserFile(path, { maxBytes: MAX_FILE_BYTES, allowsPipe: true });
  if ("bytes" in file) return decoded(file.bytes);
  throw file.cause ?? new RangeError(`it ${file.problem}`);
}

function decoded(bytes: Buffer): string {
  const text = decodeText(bytes);
  if (text === undefined) throw new TypeError(`it ${NOT_UTF8}`);
  return text;
}

/** Reads a file. @throws IsthmusError `DISCOVERY_FAILED` if the file is missing or cannot be read */
export async function requiredFile(path: string): Promise<string> {
  const text = await readTextFile(path);
  if (text !== undefined) return text;
  const message = `The file ${path} does not exist. Create it, or correct the path.`;
  throw strategiesError("DISCOVERY_FAILED", message, { context: { path } });
}
