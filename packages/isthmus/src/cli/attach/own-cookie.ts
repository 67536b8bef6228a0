// The cookie of a session, and how the person's tools get it.
//
// Every account can read a process's command line, and all of a BEAM's flags end up there. A remote shell
// connects before it can run any code of ours. That leaves one private way to give it a cookie, which is the
// person's own `.erlang.cookie`, so the session uses that cookie.

import { randomBytes } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { Cookie, cookieFiles } from "@isthmus/dist-handshake";
import { decodeText } from "@isthmus/wire/internal";
import { isthmusError } from "../../errors.ts";

/** OTP's own cookies have 20 characters. */
const MIN_LENGTH = 12;
const VARIABLE = "ISTHMUS_ATTACH_COOKIE";

/**
 * Reads the cookie that OTP would use, and creates its file as OTP would.
 * @throws IsthmusError `ATTACH_FAILED`, or an error of `Cookie.fromFile`
 */
export function ownCookie(): string {
  const files = cookieFiles();
  const path = files.find(existsSync) ?? create(files[0]!);
  Cookie.fromFile(path);

  const [cookie = ""] = decodeText(readFileSync(path))!.split(/[\r\n]/);
  if (cookie.length >= MIN_LENGTH) return cookie;
  throw isthmusError(
    "ATTACH_FAILED",
    `Other accounts could guess the cookie in ${path}, and then use your session. Give it at least ${MIN_LENGTH} random characters, or remove the file.`,
  );
}

function create(path: string): string {
  try {
    writeFileSync(path, randomBytes(20).toString("hex"), { flag: "wx", mode: 0o400 });
  } catch (cause) {
    // Another command may have been faster.
    if (!existsSync(path))
      throw isthmusError("ATTACH_FAILED", `${path} cannot be created. Set HOME to a writable folder.`, {
        cause,
      });
  }
  return path;
}

/** The variables with which a tool uses the cookie for `nodes`, and the flags to add to its `ERL_AFLAGS`. */
export function cookieSettings(
  cookie: string,
  nodes: readonly string[],
): { readonly variables: Record<string, string>; readonly flags: string } {
  // A BEAM that is given several cookies ignores them all, and reads the file. So a cookie on the tool's own
  // command line, such as a release's, lets nobody into the tool.
  const ignored = "-setcookie unused -setcookie unused";
  // A tool may set another default cookie while it runs, and may start its node only then, as Livebook does.
  const own = `list_to_atom(os:getenv(atom_to_list('${VARIABLE}')))`;
  const set = `[catch erlang:set_cookie(N,${own})||N<-[${nodes.map((name) => `'${name}'`).join()}]]`;
  const later = "spawn(fun()->net_kernel:monitor_nodes(true),receive _->Set() end end)";
  return {
    variables: { [VARIABLE]: cookie, RELEASE_COOKIE: "unused" },
    flags: `${ignored} -eval "Set=fun()->${set} end,Set(),${later}"`,
  };
}
