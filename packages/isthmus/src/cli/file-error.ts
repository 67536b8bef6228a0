import { getSystemErrorMap } from "node:util";
import type { IsthmusError } from "@isthmus/wire";
import { isthmusError } from "../errors.ts";

/** Turns a failure of the file system into an error for the user. @returns undefined for any other error */
export function asFileError(error: unknown): IsthmusError | undefined {
  const { errno, path } = Error.isError(error)
    ? (error as NodeJS.ErrnoException)
    : ({} as NodeJS.ErrnoException);
  if (errno === undefined || path === undefined) return undefined;

  const [, reason = `error ${errno}`] = getSystemErrorMap().get(errno) ?? [];
  const message = `Cannot use ${path}: ${reason}. Check the path, and its permissions.`;
  return isthmusError("FILE_UNUSABLE", message, { context: { path } });
}
