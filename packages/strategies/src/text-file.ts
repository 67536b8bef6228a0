import { open } from "node:fs/promises";
import { decodeText } from "@isthmus/wire/internal";
import { strategiesError } from "./errors.ts";

/** Longest file. */
export const MAX_FILE_BYTES = 1024 * 1024;

/**
 * Reads a file of UTF-8; undefined when it does not exist.
 * @throws IsthmusError `DISCOVERY_FAILED` when it is unreadable, longer than a mebibyte, or not UTF-8
 */
export async function readTextFile(path: string): Promise<string | undefined> {
  try {
    await using file = await open(path, "r");
    const buffer = Buffer.alloc(MAX_FILE_BYTES + 1);
    let length = 0;
    for (let read = -1; read !== 0 && length < buffer.length; length += read) {
      read = (await file.read(buffer, length, buffer.length - length)).bytesRead;
    }
    if (length === buffer.length) throw new RangeError(`it is longer than ${MAX_FILE_BYTES} bytes`);
    const text = decodeText(buffer.subarray(0, length));
    if (typeof text !== "string") throw new TypeError(`it ${text.problem}, line ${text.line}`);
    return text;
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

/** Reads a file. @throws IsthmusError `DISCOVERY_FAILED`, also when it does not exist */
export async function requiredFile(path: string): Promise<string> {
  const text = await readTextFile(path);
  if (text !== undefined) return text;
  const message = `The file ${path} does not exist. Create it, or correct the path.`;
  throw strategiesError("DISCOVERY_FAILED", message, { context: { path } });
}
