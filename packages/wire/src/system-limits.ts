import { closeSync, openSync } from "node:fs";
import type { Server } from "node:net";
import { devNull } from "node:os";
import type { Logger } from "./logger.ts";
import { realTime } from "./real-time.ts";

/** The errors that mean this process has met a limit of its own, with advice for each. */
const LIMITS: Readonly<Record<string, string>> = {
  EMFILE:
    "This process has reached its limit of open files and connections. Raise the limit with `LimitNOFILE=` in systemd, `--ulimit nofile=` in Docker, or `ulimit -n` in a shell.",
  ENFILE:
    "This machine has reached its limit of open files and connections. Find the program that has so many open, or raise `fs.file-max`.",
  ENOBUFS:
    "The system has no memory for more connections. Find out what is using the memory, or raise `net.ipv4.tcp_mem`.",
  ENOMEM:
    "The system has no memory for more connections. Find out what is using the memory, or add more memory.",
  ERR_ACCESS_DENIED:
    "Node.js runs with `--permission`, which forbids this. Add `--allow-net` for connections, and `--allow-fs-read` for files.",
};
/** How often to check whether files can be opened, and the minimum time between two warnings. */
const CHECK_MS = 1000;
const QUIET_MS = 60_000;

/**
 * Returns advice for an error that was caused by a local limit rather than by the peer, and
 * undefined for any other error.
 */
export function limitAdvice(error: unknown): string | undefined {
  const { code } = error as NodeJS.ErrnoException;
  return code === undefined ? undefined : LIMITS[code];
}

/** The servers of this process, each with its logger. */
const servers = new Map<Server, Logger>();
let timer: NodeJS.Timeout | undefined;
let warnedAt = Number.NEGATIVE_INFINITY;

/**
 * Warns when a system limit keeps a server from accepting connections. When Node.js runs out of file
 * descriptors, it closes new connections without reporting anything, so this function tries to open a file at
 * regular intervals.
 */
export function warnOfLimits(server: Server, logger: Logger): void {
  servers.set(server, logger);
  server.on("error", (error) => warn(error, logger));
  server.once("close", () => {
    servers.delete(server);
    if (servers.size > 0) return;
    realTime.clearInterval(timer);
    timer = undefined;
  });
  timer ??= realTime.setInterval(check, CHECK_MS).unref();
}

function check(): void {
  try {
    closeSync(openSync(devNull, "r"));
  } catch (error) {
    // Under `--permission`, this file may be forbidden although connections are not.
    if ((error as NodeJS.ErrnoException).code === "ERR_ACCESS_DENIED") return;
    // The limit affects every server in the process, so one warning is enough.
    const [logger] = servers.values();
    if (logger !== undefined) warn(error, logger);
  }
}

function warn(error: unknown, logger: Logger): void {
  const now = performance.now();
  if (now - warnedAt < QUIET_MS) return;
  warnedAt = now;
  const { code, message } = error as NodeJS.ErrnoException;
  logger.warn({ code, reason: limitAdvice(error) ?? message }, "no new connections accepted");
}
