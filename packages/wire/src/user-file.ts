// Reads the small files that a user names: configurations, cookies, secrets and certificates.
import { closeSync, constants, fstatSync, openSync, readSync } from "node:fs";
import { resolve } from "node:path";
import { limitAdvice } from "./system-limits.ts";

/** What `readUserFile` accepts and refuses. */
export interface UserFileOptions {
  readonly maxBytes: number;
  /** Whether to refuse a file that other users can access. */
  readonly checkPermissions?: boolean | undefined;
  /** Whether the file may be a pipe, as in `<(pass show prod)`. Reading then waits for its writer. */
  readonly allowsPipe?: boolean | undefined;
}

/** A file that a user has named. */
export interface UserFile {
  readonly bytes: Buffer;
  /** Whether every user of the machine can read the file. */
  readonly isPublic: boolean;
}

/** Why a file was not read. Each package turns this into an error with a code of its own. */
export interface FileProblem {
  /** The rest of a sentence that starts with the file's name. */
  readonly problem: string;
  /** The file's mode, such as `0644`, if that is the problem. */
  readonly mode?: string;
  readonly cause?: unknown;
}

const REASONS: Readonly<Record<string, string>> = {
  ENOENT: "there is no such file",
  EISDIR: "it is a folder",
  EACCES: "this user may not read it",
};

/** Reads a whole file. A pipe or a device has no size, so the limit is checked while reading. */
export function readUserFile(path: string, options: UserFileOptions): UserFile | FileProblem {
  const { maxBytes, checkPermissions = false, allowsPipe = false } = options;
  let file: number | undefined;
  try {
    file = openSync(path, constants.O_RDONLY | (allowsPipe ? 0 : constants.O_NONBLOCK));
    const stats = fstatSync(file);
    if (!allowsPipe && !stats.isFile()) return { problem: "is not a regular file" };

    // On Windows, the mode does not reflect the permissions.
    const mode = process.platform === "win32" ? 0 : stats.mode & 0o777;
    if (checkPermissions && !stats.isFIFO() && othersCanAccess(path, mode))
      return {
        problem: `must be accessible by its owner only. Run: chmod 400 ${path}`,
        mode: `0${mode.toString(8)}`,
      };

    const chunks: Buffer[] = [];
    const buffer = Buffer.allocUnsafe(64 * 1024);
    for (let total = 0, length = 0; total <= maxBytes; total += length) {
      length = readSync(file, buffer);
      if (length === 0) return { bytes: Buffer.concat(chunks), isPublic: (mode & 0o004) !== 0 };
      chunks.push(Buffer.from(buffer.subarray(0, length)));
    }
    const limit = maxBytes < 2 ** 20 ? `${maxBytes} bytes` : `${maxBytes / 2 ** 20} MiB`;
    return { problem: `is larger than the limit of ${limit}` };
  } catch (cause) {
    return { problem: `cannot be read: ${reasonOf(cause)}`, cause };
  } finally {
    if (file !== undefined) closeSync(file);
  }
}

/**
 * A systemd credential may be group-readable. systemd uses an ACL to let the service's user read the file,
 * and that ACL appears in the mode as group read permission. No other user can enter the credentials
 * directory.
 */
function othersCanAccess(path: string, mode: number): boolean {
  const credentials = process.env["CREDENTIALS_DIRECTORY"];
  const isCredential = credentials && resolve(path).startsWith(`${resolve(credentials)}/`);
  return (mode & (isCredential ? 0o037 : 0o077)) !== 0;
}

function reasonOf(cause: unknown): string {
  const { code } = cause as NodeJS.ErrnoException;
  const advice = limitAdvice(cause);
  if (advice !== undefined) return `${code}. ${advice.slice(0, -1)}`;
  return (code === undefined ? undefined : REASONS[code]) ?? String(code ?? cause);
}
