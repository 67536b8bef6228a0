// Each `isthmus attach` is a client of one background process, the holder, which runs the laptop's bridge. That way, the
// connection can outlive the command that opened it. They exchange lines of JSON over a Unix socket, and an open socket is what
// keeps the holder running, so the session ends however the last command ends.

import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import type { IsthmusErrorCode } from "../../errors.ts";

/** The environment variable that makes `isthmus attach` run as the holder. */
export const HOLDER_VARIABLE = "ISTHMUS_ATTACH_HOLDER";

/** What to connect to. The holder reads this from its standard input, where other users cannot see it. */
export interface Target {
  readonly url: string;
  readonly person: string;
  readonly secret: string;
  /** CA certificates in PEM format. */
  readonly ca: string | undefined;
  readonly replace: boolean;
}

/** What a command needs to reach the cluster. */
export interface Session {
  readonly site: string;
  readonly epmdPort: number;
  readonly cookie: string;
  /** The node name of the laptop's bridge. */
  readonly bridge: string;
  /** Each node's name on the laptop and in its own cluster, sorted by name. */
  readonly nodes: readonly { readonly name: string; readonly of: string }[];
}

/** A line from the holder. Nothing follows a failure. */
export type Message =
  | { readonly session: Session }
  | { readonly notice: string }
  | { readonly failure: { readonly code: IsthmusErrorCode; readonly message: string } };

/** Reads lines of JSON until the stream ends or fails. */
export async function* linesOf<T>(input: Readable): AsyncGenerator<T, undefined> {
  const lines = createInterface({ input });
  const close = (): void => lines.close();
  input.on("close", close);
  try {
    for await (const line of lines) yield JSON.parse(line) as T;
  } catch {
    // The other process has gone, which the caller handles like the end of the stream.
  }
}
