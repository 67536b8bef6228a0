// Short-lived connections to a running node, for CLI commands such as `call`, `init` and `check --connect`.

import { type HiddenNode, type NodeOptions, startNode } from "@isthmus/core";
import { Cookie } from "@isthmus/dist-handshake";
import { atom, type Term } from "@isthmus/etf";
import { IsthmusError } from "@isthmus/wire";
import { isMissing, readCookie } from "./config/cookie.ts";
import { withMountAdvice } from "./config/named-file.ts";

/** How to reach a node. */
export type NodeAccess = Pick<NodeOptions, "cookie" | "resolver" | "tls" | "showValuesInErrors">;

/** Calls a function on the node, for example `call("application", "get_all_env", [atom("shop")])`. */
export type CallNode = (module: string, name: string, args: readonly Term[]) => Promise<Term>;

/**
 * The environment variable that holds the cookie. There is no flag for the cookie, because all local users
 * can see a command line.
 */
export const COOKIE_VARIABLE = "ISTHMUS_COOKIE";

/**
 * Finds the cookie for a command that connects to a node. It comes from a file, from `ISTHMUS_COOKIE`, or
 * from the user's own cookie file.
 * @param variable the environment variable to mention in the error when there is no cookie
 * @throws IsthmusError `COOKIE_INVALID`, `COOKIE_FILE_UNREADABLE`, `COOKIE_FILE_PERMISSIONS`
 */
export function userCookie(file?: string, variable = COOKIE_VARIABLE): Cookie {
  const value = process.env[COOKIE_VARIABLE];
  const given = file !== undefined ? { file } : value ? value : { home: true as const };
  try {
    return withMountAdvice(`pass the cookie in ${variable} instead`, () =>
      readCookie(given, { file: "", env: process.env, readCookieFile: Cookie.fromFile }),
    );
  } catch (error) {
    if (file !== undefined || !isMissing(error)) throw error;
    const { code, context, cause } = error;
    const message = `There is no cookie: ${variable} is not set, and ${context["path"]} does not exist. Set ${variable} to the node's cookie.`;
    throw new IsthmusError(code, message, { context, cause });
  }
}

/**
 * Connects to a running node, runs `use`, and disconnects. Our node is hidden, and the other node assigns its
 * name.
 * @throws IsthmusError if the connection fails. Errors from `use` are passed on.
 */
export async function withNode<T>(
  name: string,
  access: NodeAccess,
  use: (node: HiddenNode, call: CallNode) => Promise<T>,
): Promise<T> {
  const node = await startNode({ name: { from: name }, ...access });
  try {
    await node.connect(name);
    return await use(node, (module, key, args) => node.processes.erpc.call(name, atom(module), key, args));
  } finally {
    await node.close();
  }
}

/** The registered names of a node. */
export async function registeredNames(call: CallNode): Promise<string[]> {
  return ((await call("erlang", "registered", [])) as Term[]).map(String);
}
