// Reads configuration files, and the certificates and secrets that they name, within size limits.
import { pemProblem } from "@isthmus/dist-handshake/internal";
import { IsthmusError, isIsthmusError } from "@isthmus/wire";
import {
  decodeText,
  NOT_UTF8,
  readUserFile,
  type UserFile,
  type UserFileOptions,
} from "@isthmus/wire/internal";
import { isthmusError } from "../errors.ts";
import { configInvalid } from "./problem.ts";

const MIB = 1024 * 1024;
const MAX_CONFIG_BYTES = 8 * MIB;

/**
 * Reads a file that a configuration names, such as a certificate.
 * @throws IsthmusError `CONFIG_UNREADABLE`
 */
export type ReadNamedFile = (path: string, options: { readonly checkPermissions: boolean }) => Buffer;

/** Reads from the file system. One MiB is enough for any certificate bundle or key. */
export function readNamedFile(path: string, options: Omit<UserFileOptions, "maxBytes">): Buffer {
  return read(path, "The file", { ...options, maxBytes: MIB }).bytes;
}

/** Returns the text of a certificate or key, or the rest of a sentence that says why it cannot be used. */
export function decodePem(
  bytes: Buffer,
  kind: Parameters<typeof pemProblem>[1],
): string | { problem: string } {
  const text = decodeText(bytes);
  if (text === undefined) return { problem: `${NOT_UTF8}, or convert it from DER or PKCS #12 to PEM` };
  const problem = pemProblem(text, kind);
  return problem === undefined ? text : { problem };
}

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
 * Reads the configuration file that a command was given. It may be a pipe.
 * @throws IsthmusError `CONFIG_UNREADABLE`; `CONFIG_INVALID` if it is not UTF-8
 */
export function openConfigFile(file: string): { readonly text: string; readonly isPublic: boolean } {
  const { bytes, isPublic } = read(file, "The configuration", {
    maxBytes: MAX_CONFIG_BYTES,
    allowsPipe: true,
  });
  const text = decodeText(bytes);
  if (text !== undefined) return { text, isPublic };
  const found = { line: 1, column: 1, key: "", message: `The file ${NOT_UTF8}.` };
  throw configInvalid(file, [found], () => undefined);
}

/** Like {@link openConfigFile}, but returns only the text. */
export function readConfigFile(file: string): string {
  return openConfigFile(file).text;
}

function read(path: string, subject: string, options: UserFileOptions): UserFile {
  const file = readUserFile(path, options);
  if ("bytes" in file) return file;

  const { problem, mode, cause } = file;
  // A problem with the mode ends in a command, which a full stop would spoil.
  throw isthmusError("CONFIG_UNREADABLE", `${subject} ${path} ${problem}${mode === undefined ? "." : ""}`, {
    context: { file: path, ...(mode !== undefined && { mode }) },
    cause,
  });
}
