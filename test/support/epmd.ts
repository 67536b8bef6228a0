import { existsSync, readdirSync, readFileSync, readlinkSync } from "node:fs";
import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { freePort } from "./free-port.ts";
import { OwnedProcess } from "./owned-process.ts";
import { type OtpRelease, requireOtp } from "./peers.ts";

export { freePort };

/** State of a listening socket in /proc/PID/net/tcp. */
const LISTEN = "0A";

/** A real epmd on loopback. */
export interface Epmd {
  readonly port: number;
  readonly pid: number;
  readonly output: string;
  /** Freezes epmd until `resume`. The kernel still accepts connections, but they get no answer. */
  pause(): Promise<void>;
  resume(): void;
  /** Stops epmd and waits for it to exit. Safe to call twice. */
  stop(): Promise<void>;
  kill(): Promise<void>;
}

/** Starts an epmd on `port`, or on a free one, and waits until it answers. */
export async function startEpmd({
  otp,
  port,
}: {
  readonly otp?: OtpRelease | undefined;
  readonly port?: number | undefined;
} = {}): Promise<Epmd> {
  const { epmd } = requireOtp(otp);
  // Retry, because another process may take the free port first.
  for (let attempt = 1; ; attempt++) {
    const chosen = port ?? (await freePort());
    const args = ["-address", "127.0.0.1", "-port", String(chosen)];
    const child = await OwnedProcess.start(`epmd on port ${chosen}`, epmd, args, {});
    if (await answers(child, chosen)) return running(child, chosen);
    if (port !== undefined || attempt === 5) {
      throw new Error(`epmd did not start on port ${chosen}. It printed:\n${child.output}`);
    }
  }
}

function running(child: OwnedProcess, port: number): Epmd {
  return {
    port,
    pid: child.pid,
    get output() {
      return child.output;
    },
    pause: () => child.pause(),
    resume: () => child.resume(),
    async stop() {
      await child.stop();
    },
    async kill() {
      await child.kill();
    },
  };
}

// epmd answers NAMES_REQ with its own port number, which distinguishes it from other programs.
async function answers(child: OwnedProcess, port: number): Promise<boolean> {
  for (const end = Date.now() + 30_000; child.running && Date.now() < end; await sleep(10)) {
    // If the port was taken, the answer came from another epmd. So also check that our process owns the
    // socket.
    if ((await namesPort(port)) === port && isListener(child.pid, port)) return true;
  }
  await child.kill();
  return false;
}

function namesPort(port: number): Promise<number | undefined> {
  return new Promise((resolve) => {
    const socket = connect(port, "127.0.0.1", () => socket.write(Uint8Array.of(0, 1, 110)));
    socket.setTimeout(1000, () => socket.destroy());
    socket.once("data", (answer) => {
      resolve(answer.length >= 4 ? answer.readUInt32BE(0) : undefined);
      socket.destroy();
    });
    socket.on("error", () => {});
    socket.once("close", () => resolve(undefined));
  });
}

/**
 * Whether the process owns the socket that listens on the port. This can only be checked on Linux, through
 * /proc.
 */
function isListener(pid: number, port: number): boolean {
  if (!existsSync("/proc/self/fd")) return true;
  try {
    const sockets = readFileSync(`/proc/${pid}/net/tcp`, "utf8")
      .split("\n")
      .map((line) => line.trim().split(/\s+/))
      .filter(([, local = "", , state]) => state === LISTEN && Number.parseInt(local.slice(-4), 16) === port)
      .map((fields) => `socket:[${fields[9]}]`);
    const folder = `/proc/${pid}/fd`;
    return readdirSync(folder).some((name) => sockets.includes(readlinkSync(`${folder}/${name}`)));
  } catch {
    // The process has exited or closed a file in the meantime. The caller will retry.
    return false;
  }
}
