import { homedir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { Cookie, cookieFiles } from "@isthmus/dist-handshake";
import { type IsthmusError, isIsthmusError } from "@isthmus/wire";
import * as v from "valibot";
import { about, either, flag, isRecord, map, secretFile } from "./schema-types.ts";

const cookieText = v.pipe(
  v.string("must be the cookie as text (in quotes when it is a number), { file: PATH }, or { home: true }."),
  v.nonEmpty("is empty."),
  v.maxLength(255, "is longer than 255 characters."),
  v.check(
    // Allow a trailing newline, because a release keeps it as part of RELEASE_COOKIE. A Secret made with `echo` has
    // one.
    (value) => !hasControlCharacter(value.replace(/(?<=.)\r?\n$/, "")),
    "has a line end or another control character; write one line of text.",
  ),
);

/** A cookie is given by value, as a file, or as OTP's own `.erlang.cookie`. */
export const cookieSchema = either(
  isRecord,
  either(
    (input) => "home" in (input as object),
    map({
      home: about(
        "`true`: `.erlang.cookie` where OTP looks for it.",
        v.pipe(flag, v.literal(true, "must be true: the cookie in the home folder.")),
      ),
    }),
    secretFile,
  ),
  cookieText,
);

/** Reads a cookie file, as `Cookie.fromFile` does. */
export type ReadCookieFile = (path: string, options: { readonly checkPermissions: boolean }) => Cookie;

/** What is needed to find and read a cookie file. */
export interface CookieSource {
  /** The configuration file: relative paths start from its folder. */
  readonly file: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly readCookieFile: ReadCookieFile;
}

/**
 * The cookie that a configuration names.
 * @throws IsthmusError `COOKIE_INVALID`, `COOKIE_FILE_UNREADABLE`, `COOKIE_FILE_PERMISSIONS`
 */
export function readCookie(given: v.InferOutput<typeof cookieSchema>, source: CookieSource): Cookie {
  const { env, readCookieFile } = source;
  const home = env["HOME"] ?? homedir();
  if (typeof given === "string") return Cookie.of(given);
  if ("file" in given) {
    return readCookieFile(resolvePath(given.file, source), {
      checkPermissions: given.check_permissions ?? true,
    });
  }
  let missing: unknown;
  for (const path of cookieFiles(home, env)) {
    try {
      return readCookieFile(path, { checkPermissions: true });
    } catch (error) {
      // like OTP, tries the next file only when this one is missing, not when it is invalid
      if (!isMissing(error)) throw error;
      missing ??= error;
    }
  }
  throw missing;
}

/** Resolves a path in a configuration file against that file's folder, or against the home folder if it starts with `~/`. */
export function resolvePath(path: string, { file, env }: Pick<CookieSource, "file" | "env">): string {
  const full = path.startsWith("~/") ? join(env["HOME"] ?? homedir(), path.slice(2)) : path;
  return resolve(dirname(file), full);
}

/** Whether a cookie file does not exist. */
export function isMissing(error: unknown): error is IsthmusError {
  if (!isIsthmusError(error) || error.code !== "COOKIE_FILE_UNREADABLE") return false;
  const { cause } = error;
  return cause instanceof Error && "code" in cause && cause.code === "ENOENT";
}

function hasControlCharacter(value: string): boolean {
  for (let i = 0; i < value.length; i++) {
    const code = value.charCodeAt(i);
    if (code < 32 || code === 127) return true;
  }
  return false;
}
