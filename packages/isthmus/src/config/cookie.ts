import { dirname, join, resolve } from "node:path";
import { Cookie, cookieFiles } from "@isthmus/dist-handshake";
import { type IsthmusError, isIsthmusError } from "@isthmus/wire";
import { homeFolder } from "@isthmus/wire/internal";
import * as v from "valibot";
import { about, either, flag, isRecord, map, secretFile } from "./schema-types.ts";

const cookieText = v.pipe(
  v.string("must be a string (in quotes if it looks like a number), { file: PATH }, or { home: true }."),
  v.nonEmpty("is empty."),
  v.maxLength(255, "is longer than 255 characters."),
  v.check(
    // Allow one trailing newline. A Kubernetes Secret made with `echo` has such a newline, and an Elixir
    // release keeps it in its cookie.
    (value) => !hasControlCharacter(value.replace(/(?<=.)\r?\n$/, "")),
    "contains a line break or another control character. Write the cookie as one line of text.",
  ),
);

/** A cookie is given by value, as a file, or as OTP's own `.erlang.cookie`. */
export const cookieSchema = either(
  isRecord,
  either(
    (input) => "home" in (input as object),
    map({
      home: about(
        "Set it to `true` to read `.erlang.cookie` from the places where OTP looks for it.",
        v.pipe(
          flag,
          v.literal(
            true,
            "must be true, which reads .erlang.cookie from the home folder. For another file, write { file: PATH }.",
          ),
        ),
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
  /** The configuration file. Relative paths start from its folder. */
  readonly file: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly readCookieFile: ReadCookieFile;
}

/**
 * Returns the cookie that a configuration gives, reading it from a file if necessary.
 * @throws IsthmusError `COOKIE_INVALID`, `COOKIE_FILE_UNREADABLE`, `COOKIE_FILE_PERMISSIONS`
 */
export function readCookie(given: v.InferOutput<typeof cookieSchema>, source: CookieSource): Cookie {
  const { env, readCookieFile } = source;
  if (typeof given === "string") return Cookie.of(given);
  if ("file" in given) {
    return readCookieFile(resolvePath(given.file, source), {
      checkPermissions: given.check_permissions ?? true,
    });
  }
  let missing: unknown;
  for (const path of cookieFiles(homeFolder(env), env)) {
    try {
      return readCookieFile(path, { checkPermissions: true });
    } catch (error) {
      // like OTP, try the next file only if this one is missing, and fail if it is invalid
      if (!isMissing(error)) throw error;
      missing ??= error;
    }
  }
  throw missing;
}

/**
 * Resolves a path in a configuration file against that file's folder, or against the home folder if it starts
 * with `~/`.
 */
export function resolvePath(path: string, { file, env }: Pick<CookieSource, "file" | "env">): string {
  const full = path.startsWith("~/") ? join(homeFolder(env), path.slice(2)) : path;
  return resolve(dirname(file), full);
}

/** Whether an error says that a cookie file does not exist. */
export function isMissing(error: unknown): error is IsthmusError {
  if (!isIsthmusError(error) || error.code !== "COOKIE_FILE_UNREADABLE") return false;
  const { cause } = error;
  return Error.isError(cause) && "code" in cause && cause.code === "ENOENT";
}

function hasControlCharacter(value: string): boolean {
  for (let i = 0; i < value.length; i++) {
    const code = value.charCodeAt(i);
    if (code < 32 || code === 127) return true;
  }
  return false;
}
