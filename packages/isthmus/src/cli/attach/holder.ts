// The background process that runs the laptop's bridge for as long as a command uses it. See messages.ts.

import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { type Bridge, startBridge } from "@isthmus/bridge";
import { laptopOptions } from "@isthmus/bridge/internal";
import { startEpmdServer } from "@isthmus/epmd-client";
import { type OpenWire, type TrunkStatus, webSocket } from "@isthmus/trunk";
import { isUnknownAuthority } from "@isthmus/trunk/internal";
import { type IsthmusError, isIsthmusError, isLoopback } from "@isthmus/wire";
import { type IsthmusErrorCode, isthmusError } from "../../errors.ts";
import { linesOf, type Message, type Target } from "./messages.ts";

const POLL_MS = 100;
/** How long the cluster's nodes may take to appear once the trunk is up. */
const NODES_MS = 10_000;
const BRIDGE = "isthmus@127.0.0.1";

const NOTICES = {
  suspended: "The connection is interrupted. Reconnecting...",
  down: "The session has ended, and remote shells with it. Reconnecting...",
  up: "Connected again.",
} as const;

/** Runs the holder until its last client has left, or until the bridge refuses it. */
export async function hold(): Promise<void> {
  const { value: target } = await linesOf<Target & { readonly path: string }>(process.stdin).next();
  if (target === undefined) return;
  const clients = new Set<Socket>();
  /** The clients that have not been told about the session yet. */
  const waiting = new Set<Socket>();
  /** The last notice, while the connection is down. It tells a new client why it has to wait. */
  let outage: Message | undefined;
  const done = new AbortController();
  const tell = (message: Message, to = clients): void => {
    for (const socket of to) socket.write(`${JSON.stringify(message)}\n`);
  };
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    clients.add(socket);
    waiting.add(socket);
    if (outage !== undefined) tell(outage, new Set([socket]));
    const leave = (): void => {
      // The last client's socket stays open until the session has ended, so that its next `attach` is not refused.
      if (clients.size === 1 && clients.has(socket)) done.abort();
      else if (clients.delete(socket)) socket.destroy();
    };
    socket.on("end", leave).on("error", leave).resume();
  });
  await once(server.listen(target.path), "listening");
  done.signal.addEventListener("abort", () => server.close());
  // Our input ends with the command that started us. If that command died before it became a client, nobody needs us.
  process.stdin.on("close", () => clients.size === 0 && done.abort());
  process.stdout.write("listening\n");
  try {
    await connect(target, done.signal, (message) => {
      outage = "notice" in message && message.notice !== NOTICES.up ? message : undefined;
      if (!("session" in message)) return tell(message);
      tell(message, waiting);
      waiting.clear();
    });
  } catch (error) {
    const isOurs = isIsthmusError(error) && error.code.startsWith("ATTACH_");
    const code = isOurs ? (error.code as IsthmusErrorCode) : "ATTACH_FAILED";
    tell({ failure: { code, message: (error as Error).message } });
  }
  done.abort();
  for (const socket of clients) socket.destroySoon();
}

/** Runs the bridge until `signal` is aborted. While the nodes can be reached, it reports the session again and again. */
async function connect(
  target: Target,
  signal: AbortSignal,
  report: (message: Message) => void,
): Promise<void> {
  const { url, person, secret, ca, replace } = target;
  const { origin, hostname } = new URL(url);
  const isLocal = isLoopback(hostname.replace(/^\[|\]$/g, ""));
  const dial = webSocket({ url, ...(ca !== undefined && { tls: { ca } }), ...(isLocal && { proxy: false }) });
  let dialError: unknown;
  const open: OpenWire = (...args) =>
    dial(...args).catch((error: unknown) => {
      dialError = error;
      throw error;
    });
  let site = "";
  const onPeer = (name: string): void => {
    site = name;
  };
  const cookie = randomBytes(20).toString("hex");
  const epmd = await startEpmdServer({ port: 0, addresses: [] });
  let bridge: Bridge | undefined;
  try {
    const laptop = { person, secret, server: origin, open, onPeer, replace, node: BRIDGE, cookie, epmd };
    bridge = await startBridge(laptopOptions(laptop));
    let last: TrunkStatus["state"] | undefined;
    for (
      let waitedMs = 0;
      !signal.aborted;
      await sleep(POLL_MS, undefined, { signal }).catch(() => undefined)
    ) {
      const { sites, mirrors } = bridge.status();
      const { state, lastReason } = sites[0]!;
      if (state !== "up" && lastReason !== undefined) {
        const refusal = refusalOf(lastReason, target);
        if (refusal !== undefined) throw refusal;
        // Only a connection that has worked is worth retrying.
        if (site === "") throw unreachable(lastReason.message, dialError, origin);
      }
      if (last !== undefined && state !== last) report({ notice: NOTICES[state] });
      if (last !== undefined || state === "up") last = state;
      waitedMs = state === "up" ? waitedMs + POLL_MS : 0;
      const ours = mirrors.filter(({ from }) => from === "laptop");
      const started = ours.filter(({ port }) => port !== undefined);
      const isComplete = state === "up" && ours.length > 0 && started.length === ours.length;
      if (!isComplete && waitedMs < NODES_MS) continue;
      const nodes = started.map(({ name, of }) => ({ name, of })).sort((a, b) => (a.name < b.name ? -1 : 1));
      report({ session: { site, epmdPort: epmd.port, cookie, bridge: BRIDGE, nodes } });
    }
  } finally {
    await bridge?.close();
    await epmd.close();
  }
}

/** Returns the error to end with, if trying again cannot help. */
function refusalOf(
  { code, message }: NonNullable<TrunkStatus["lastReason"]>,
  { person }: Target,
): IsthmusError | undefined {
  if (code === "TRUNK_AUTHENTICATION" || code === "TRUNK_LINK_UNKNOWN")
    return isthmusError(
      "ATTACH_TOKEN_INVALID",
      `The bridge does not accept this token. Either the secret is wrong, or ${person} is not in the bridge's people.allow.`,
    );
  if (code === "TRUNK_REPLACED")
    return isthmusError(
      "ATTACH_REFUSED",
      `${person} has attached from another machine, which ended this connection.`,
    );
  if (code === "TRUNK_REFUSED") return isthmusError("ATTACH_REFUSED", message.replace(/^[^:]*: /, ""));
  return undefined;
}

function unreachable(message: string, dialError: unknown, origin: string): IsthmusError {
  if (!isUnknownAuthority(dialError)) return isthmusError("ATTACH_UNREACHABLE", message);
  return isthmusError(
    "ATTACH_CA_UNKNOWN",
    `The certificate of ${origin} is not signed by a certificate authority that we trust. For a private authority, pass its certificate with --ca.`,
  );
}
