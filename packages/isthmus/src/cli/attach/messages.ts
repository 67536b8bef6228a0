// Each `isthmus attach` is a client of one background process, the holder, which runs the laptop's bridge.
// That way, the connection can outlive the command that opened it. They exchange lines of JSON over a Unix
// socket, and an open socket is what keeps the holder running, so the session ends however the last command
// ends.

import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import type { Versions } from "@isthmus/bridge/internal";
import type { IsthmusErrorCode } from "../../errors.ts";

/** The environment variable that makes `isthmus attach` run as the holder. */
export const HOLDER_VARIABLE = "ISTHMUS_ATTACH_HOLDER";
/**
 * Tells the holder which `attach` has started a node. It has that process's ID and the cluster's node,
 * separated by a space.
 */
export const COMMAND_VARIABLE = "ISTHMUS_ATTACH_COMMAND";

/** What to connect to. The holder reads this from its standard input, where other users cannot see it. */
export interface Target {
  readonly url: string;
  readonly person: string;
  readonly secret: string;
  /** CA certificates in PEM format. */
  readonly ca: string | undefined;
  /** The cookie of the nodes on the laptop. */
  readonly cookie: string;
  readonly replace: boolean;
}

/** What a command needs to reach the cluster. */
export interface Session {
  readonly site: string;
  readonly epmdPort: number;
  readonly cookie: string;
  /** The node name of the laptop's bridge. */
  readonly bridge: string;
  /** Sorted by name. */
  readonly nodes: readonly MirroredNode[];
}

/** A node's name on the laptop and in its own cluster. */
export interface MirroredNode {
  readonly name: string;
  readonly of: string;
  /** The mirror's port. It changes when the node reconnects, which ends the shells on that node. */
  readonly port: number | undefined;
}

/** A node on the laptop that has connected to the cluster. */
export interface Tool {
  /** The process IDs of the `attach` that has started it, and of the node itself. */
  readonly command: number;
  readonly pid: number;
  readonly here: Versions;
  /** The versions of the node that `{node}` stands for. */
  readonly there: Versions;
}

/** A line from the holder. The session is sent again when its nodes change. Nothing follows a failure. */
export type Message =
  | { readonly session: Session }
  /** `lost` is set if the notice is about the end of a session, and says why it has ended. */
  | { readonly notice: string; readonly lost?: string }
  | { readonly tool: Tool }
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
