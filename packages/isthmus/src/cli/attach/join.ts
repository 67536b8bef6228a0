// Finds the holder of a connection, or starts it. See messages.ts.

import { spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { lstatSync, mkdirSync, rmSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { hostname, tmpdir, userInfo } from "node:os";
import { join as joinPath } from "node:path";
import { isthmusError } from "../../errors.ts";
import { fitsSocket } from "../../socket-path.ts";
import { HOLDER_VARIABLE, linesOf, type Message, type Session, type Target } from "./messages.ts";

/** A holder may be stopping just as we connect, and another command may be starting one. */
const ATTEMPTS = 3;

/** A command's use of the connection. It lasts until `socket` is closed. */
export interface Joined {
  readonly session: Session;
  readonly socket: Socket;
  /** The holder's later messages. */
  readonly messages: AsyncIterable<Message>;
}

/** @throws IsthmusError with a code that starts with `ATTACH_` */
export async function join(target: Target, onNotice: (text: string) => void): Promise<Joined> {
  const path = socketPath(target);
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const socket = (await dial(path)) ?? (await startHolder(target, path));
    if (socket === undefined) continue;
    const messages = linesOf<Message>(socket);
    for (let { value } = await messages.next(); value !== undefined; { value } = await messages.next()) {
      if ("session" in value) return { session: value.session, socket, messages };
      if ("failure" in value) throw isthmusError(value.failure.code, value.failure.message);
      if ("notice" in value) onNotice(value.notice);
    }
  }
  throw isthmusError(
    "ATTACH_FAILED",
    `The background process could not listen on ${path}. Set TMPDIR to a writable folder with a short path.`,
  );
}

/** The path depends on the secret, so that only a command with the right token shares a connection. */
function socketPath({ url, person, secret }: Target): string {
  const key = JSON.stringify([hostname(), url, person, secret]);
  const name = createHash("sha256").update(key).digest("hex").slice(0, 24);
  if (process.getuid === undefined) return `\\\\.\\pipe\\isthmus-${userInfo().username}-${name}`;
  const own = `isthmus-${process.getuid()}`;
  const folder = joinPath(fitsSocket(joinPath(tmpdir(), own, name)) ? tmpdir() : "/tmp", own);
  try {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
  } catch (cause) {
    throw isthmusError(
      "ATTACH_FAILED",
      `The folder ${folder} cannot be created. Set TMPDIR to a writable folder with a short path.`,
      { cause },
    );
  }
  // Whoever can reach the socket gets the cookie.
  const stats = lstatSync(folder);
  if (stats.isDirectory() && stats.uid === process.getuid() && (stats.mode & 0o077) === 0)
    return joinPath(folder, name);
  throw isthmusError(
    "ATTACH_FAILED",
    `${folder} must be a folder that only you can access. Remove it, or set TMPDIR to another folder with a short path.`,
  );
}

async function dial(path: string): Promise<Socket | undefined> {
  const socket = connect(path);
  try {
    await once(socket, "connect");
    return socket.on("error", () => socket.destroy());
  } catch (error) {
    // A holder that was killed has left its socket file behind.
    if ((error as NodeJS.ErrnoException).code === "ECONNREFUSED") rmSync(path, { force: true });
    return undefined;
  }
}

async function startHolder(target: Target, path: string): Promise<Socket | undefined> {
  const isStandalone = process.getBuiltinModule?.("node:sea")?.isSea() === true;
  const script = isStandalone ? [] : [...process.execArgv, process.argv[1]!];
  // The holder is detached, so that closing this terminal does not end the commands in other terminals.
  const holder = spawn(process.execPath, [...script, "attach", target.url], {
    detached: true,
    env: { ...process.env, [HOLDER_VARIABLE]: "1" },
    stdio: ["pipe", "pipe", "ignore"],
  });
  holder.unref();
  holder.stdin.on("error", () => undefined).write(`${JSON.stringify({ ...target, path })}\n`);
  await Promise.race([once(holder.stdout, "data"), once(holder.stdout, "close"), once(holder, "error")]);
  holder.stdout.destroy();
  const socket = await dial(path);
  // The holder stops if its input ends while it has no client, and it may not have accepted our connection
  // yet.
  if (socket === undefined) holder.stdin.destroy();
  else socket.once("close", () => holder.stdin.destroy());
  return socket;
}
