// Reads configuration files, and the certificates and secrets that they name, within size limits.
import { closeSync, constants, fstatSync, openSync, readSync, type Stats, statSync } from "node:fs";
import { IsthmusError, isIsthmusError } from "@isthmus/wire";
import { decodeText, limitAdvice } from "@isthmus/wire/internal";
import { isthmusError } from "../errors.ts";
import { configInvalid } from "./problem.ts";

const MIB = 1024 * 1024;
/** Enough for tens of thousands of routes and rules. */
const MAX_CONFIG_MIB = 8;
/** Enough for any certificate bundle or key. */
const MAX_NAMED_MIB = 1;
const BYTE_ORDER_MARK = Buffer.from("\ufeff");

/**
 * Reads a file that a configuration names, such as a certificate.
 * @throws IsthmusError `CONFIG_UNREADABLE`
 */
export type ReadNamedFile = (path: string, options: { readonly checkPermissions: boolean }) => Buffer;

/** Reads from the file system. With `checkPermissions`, only the file's owner may have access to it. */
export const readNamedFile: ReadNamedFile = (path, { checkPermissions }) => {
  // without O_NONBLOCK, opening a named pipe would wait for a writer
  const { bytes } = read(path, `The file ${path}`, MAX_NAMED_MIB, constants.O_NONBLOCK, (stats) => {
    if (!stats.isFile()) throw unreadable(path, `The file ${path} is not a regular file.`);
    if (checkPermissions && process.platform !== "win32" && (stats.mode & 0o077) !== 0)
      throw isthmusError(
        "CONFIG_UNREADABLE",
        `The file ${path} must be accessible by its owner only. Run: chmod 400 ${path}`,
        { context: { file: path, mode: `0${(stats.mode & 0o777).toString(8)}` } },
      );
  });
  // remove a byte order mark, which would keep OpenSSL from reading the file
  return bytes.subarray(0, 3).equals(BYTE_ORDER_MARK) ? bytes.subarray(3) : bytes;
};

/**
 * Calls `read`, and adds a second remedy to its error if other users can access a secret's file. Docker and
 * Kubernetes mount secrets read-only, so `chmod` fails there.
 * @param remedy what works instead in the place that names the file
 */
export function withMountAdvice<T>(remedy: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!isIsthmusError(error) || error.context["mode"] === undefined) throw error;
    const { code, message, context } = error;
    throw new IsthmusError(code, `${message} (if the file is mounted read-only, ${remedy})`, { context });
  }
}

/**
 * Reads a secret that a command was given. It may be a pipe, as in `<(pass show prod)`.
 * @throws IsthmusError `CONFIG_UNREADABLE`
 */
export function readSecretFile(path: string): Buffer {
  let isPipe = false;
  try {
    isPipe = statSync(path).isFIFO();
  } catch {
    // Reading the file fails too, with a better message.
  }
  return isPipe
    ? read(path, `The file ${path}`, MAX_NAMED_MIB, 0).bytes
    : readNamedFile(path, { checkPermissions: true });
}

/**
 * Reads the configuration file that a command was given. It may be a pipe.
 * @throws IsthmusError `CONFIG_UNREADABLE`; `CONFIG_INVALID` if it is not UTF-8
 */
export function openConfigFile(file: string): { readonly text: string; readonly isPublic: boolean } {
  const { bytes, stats } = read(file, `The configuration ${file}`, MAX_CONFIG_MIB, 0);
  const text = decodeText(bytes);
  if (typeof text === "string")
    return { text, isPublic: process.platform !== "win32" && (stats.mode & 0o004) !== 0 };
  const found = { line: text.line, column: 1, key: "", message: `The file ${text.problem}.` };
  throw configInvalid(file, [found], () => undefined);
}

/** Like {@link openConfigFile}, but returns only the text. */
export function readConfigFile(file: string): string {
  return openConfigFile(file).text;
}

/** Reads at most `maxMib`. A pipe or a device has no size, so the limit is checked while reading. */
function read(
  path: string,
  subject: string,
  maxMib: number,
  flags: number,
  check?: (stats: Stats) => void,
): { bytes: Buffer; stats: Stats } {
  let file: number | undefined;
  try {
    file = openSync(path, constants.O_RDONLY | flags);
    const stats = fstatSync(file);
    check?.(stats);
    const chunks: Buffer[] = [];
    const buffer = Buffer.allocUnsafe(64 * 1024);
    for (let total = 0, length = 0; total <= maxMib * MIB; total += length) {
      length = readSync(file, buffer);
      if (length === 0) return { bytes: Buffer.concat(chunks), stats };
      chunks.push(Buffer.from(buffer.subarray(0, length)));
    }
    throw unreadable(path, `${subject} is larger than the limit of ${maxMib} MiB. Is it the right file?`);
  } catch (cause) {
    if (isIsthmusError(cause)) throw cause;
    throw unreadable(path, `${subject} cannot be read: ${reasonOf(cause)}.`, cause);
  } finally {
    if (file !== undefined) closeSync(file);
  }
}

function reasonOf(cause: unknown): string {
  const { code } = cause as NodeJS.ErrnoException;
  const advice = limitAdvice(cause);
  if (advice !== undefined) return `${code}. ${advice.slice(0, -1)}`;
  return (code === undefined ? undefined : REASONS[code]) ?? String(code ?? cause);
}

const REASONS: Readonly<Record<string, string>> = {
  ENOENT: "there is no such file",
  EISDIR: "it is a folder",
  EACCES: "this user may not read it",
};

function unreadable(file: string, message: string, cause?: unknown): IsthmusError {
  return isthmusError("CONFIG_UNREADABLE", message, { context: { file }, cause });
}
