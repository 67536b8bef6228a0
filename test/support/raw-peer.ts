// A peer that implements the distribution protocol itself, so that a test can send any bytes. It uses only
// the parts of `isthmus conform` that are independent of our packages, because a bug shared with the bridge
// could hide a failure. Terms are buffers in the external format, without the leading 131. Use `elements` to
// take them apart.
import { createHash } from "node:crypto";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { initiate } from "../../packages/isthmus/src/conform/handshake.ts";
import { atom, int, pid, tuple, u16 } from "../../packages/isthmus/src/conform/terms.ts";
import { Wire } from "../../packages/isthmus/src/conform/wire.ts";

export * from "../../packages/isthmus/src/conform/terms.ts";

/** The flags of a hidden OTP 25 or 27 node, without the distribution header. Frames then start with 112. */
export const PASS_THROUGH = 0xd_075f_5fbcn;
/**
 * The same flags plus the distribution header, the atom cache and fragments. Frames then start with 131, 68.
 */
export const WITH_HEADER = 0xd_07df_7fbcn;
const HEADER_FLAGS = 0x80_2000n;

export interface RawPeerOptions {
  /** The port of the node, or that of its epmd. */
  readonly port?: number;
  readonly epmdPort?: number;
  /** The name that we claim. */
  readonly name: string;
  /** The name of the node that we connect to. */
  readonly peer: string;
  readonly cookie: string;
  readonly creation?: number;
  /** @default PASS_THROUGH */
  readonly flags?: bigint;
  /**
   * Like some foreign nodes, the peer ignores the bridge's lookup of OTP's own processes. Declining it saves
   * the bridge's wait of a second.
   */
  readonly declinesLookup?: boolean;
}

export interface RawPeer {
  readonly name: string;
  readonly creation: number;
  readonly peer: { readonly flags: bigint; readonly creation: number };
  readonly socket: Socket;
  /** The received frames, oldest first, without their length prefix. Ticks are left out. */
  readonly received: Buffer[];
  readonly open: boolean;
  /** Resolves when the connection is closed. */
  readonly closed: Promise<void>;
  /** A pid of this peer. */
  pid(id: number, serial?: number): Buffer;
  /** Sends a control message and its body. `token` becomes the last element of the control message. */
  send(control: Buffer, body?: Buffer, token?: Buffer): void;
  /** Sends any bytes as one frame, with a length prefix. */
  frame(...parts: readonly Buffer[]): void;
  /**
   * Takes the first frame that matches out of `received`.
   * @throws when the connection closes, or after `timeoutMs`
   */
  take(matches?: (frame: Buffer) => boolean, timeoutMs?: number): Promise<Buffer>;
  /** Closes the connection, and waits for that. */
  end(): Promise<void>;
}

/** Connects and completes the handshake. @throws when the node refuses it */
export async function connectRaw(options: RawPeerOptions): Promise<RawPeer> {
  const { name, cookie, creation = 77, flags = PASS_THROUGH } = options;
  const port = options.port ?? (await lookUp(options.epmdPort!, options.peer));
  const wire = new Wire(await open(port));
  const digest = (challenge: number) =>
    createHash("md5").update(cookie, "latin1").update(String(challenge)).digest();
  try {
    const peer = await initiate(wire, { name, creation, flags, digest });
    if (peer.name !== options.peer) throw new Error(`connected to "${peer.name}"`);
    return new Connection({ name, creation, peer }, wire, flags & peer.flags, options.declinesLookup);
  } catch (error) {
    wire.socket.destroy();
    throw error;
  }
}

async function open(port: number): Promise<Socket> {
  const socket = connect({ host: "127.0.0.1", port, noDelay: true });
  await once(socket, "connect");
  // the node may reset the connection at any time; tests look at `closed`
  socket.on("error", () => undefined);
  return socket;
}

/** Asks an epmd for the port of a node. */
export async function lookUp(epmdPort: number, node: string): Promise<number> {
  const socket = await open(epmdPort);
  const name = node.slice(0, node.indexOf("@"));
  socket.write(Buffer.concat([u16(name.length + 1), Buffer.from(`z${name}`)]));
  const chunks: Buffer[] = [];
  for await (const chunk of socket) chunks.push(chunk as Buffer);
  const answer = Buffer.concat(chunks);
  if (answer[0] !== 119 || answer[1] !== 0) throw new Error(`epmd has no node "${name}"`);
  return answer.readUInt16BE(2);
}

class Connection implements RawPeer {
  readonly name: string;
  readonly creation: number;
  readonly peer: RawPeer["peer"];
  readonly socket: Socket;
  readonly closed: Promise<void>;
  readonly received: Buffer[] = [];
  readonly #wire: Wire;
  readonly #withHeader: boolean;
  #arrived: () => void = () => undefined;

  constructor(
    parts: Pick<RawPeer, "name" | "creation" | "peer">,
    wire: Wire,
    negotiated: bigint,
    declinesLookup = false,
  ) {
    this.name = parts.name;
    this.creation = parts.creation;
    this.peer = parts.peer;
    this.socket = wire.socket;
    this.closed = wire.closed;
    this.#wire = wire;
    this.#withHeader = (negotiated & HEADER_FLAGS) !== 0n;
    void this.#read(declinesLookup).catch(() => this.#arrived());
  }

  get open(): boolean {
    return this.#wire.open;
  }

  pid(id: number, serial = 0): Buffer {
    return pid(this.name, id, serial, this.creation);
  }

  send(control: Buffer, body?: Buffer, token?: Buffer): void {
    const longer = [Buffer.from([104, control[1]! + 1]), control.subarray(2)];
    const parts = token === undefined ? [control] : [...longer, token];
    if (this.#withHeader) this.frame(Buffer.from([131, 68, 0]), ...parts, ...(body ? [body] : []));
    else this.frame(Buffer.from([112, 131]), ...parts, ...(body ? [Buffer.from([131]), body] : []));
  }

  frame(...parts: readonly Buffer[]): void {
    this.#wire.frame(...parts);
  }

  async take(matches: (frame: Buffer) => boolean = () => true, timeoutMs = 30_000): Promise<Buffer> {
    // Searching thousands of frames again for each new one would use up the timeout.
    let at = 0;
    for (const end = Date.now() + timeoutMs; ;) {
      for (; at < this.received.length; at++)
        if (matches(this.received[at]!)) return this.received.splice(at, 1)[0]!;
      if (!this.open) throw new Error("the node closed the connection");
      if (Date.now() >= end) throw new Error(`no such frame came within ${timeoutMs} ms`);
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, end - Date.now());
        this.#arrived = () => {
          clearTimeout(timer);
          resolve();
        };
      });
    }
  }

  async end(): Promise<void> {
    this.socket.destroy();
    await this.closed;
  }

  async #read(declinesLookup: boolean): Promise<void> {
    for (;;) {
      const frame = await this.#wire.next();
      if (frame.length === 0) this.frame();
      else if (!frame.includes("erl_prim_loader")) this.received.push(frame);
      else if (declinesLookup && !this.#withHeader) {
        const [, request, from] = elements(split(frame).control);
        this.send(tuple(int(31), request!, from!, int(0), atom("notsup")));
      }
      this.#arrived();
    }
  }
}

/** Control message and body of a frame without a distribution header. */
export function split(frame: Buffer): { readonly control: Buffer; readonly body: Buffer | undefined } {
  const end = after(frame, 2);
  return {
    control: frame.subarray(2, end),
    body: end < frame.length ? frame.subarray(end + 1) : undefined,
  };
}

/** The elements of a tuple or of a proper list. */
export function elements(term: Buffer): Buffer[] {
  const [count, start] =
    term[0] === 104 ? [term[1]!, 2] : term[0] === 106 ? [0, 1] : [term.readUInt32BE(1), 5];
  const found: Buffer[] = [];
  for (let i = 0, at = start; i < count; i++) {
    const end = after(term, at);
    found.push(term.subarray(at, end));
    at = end;
  }
  return found;
}

/** Returns the offset after the term that starts at `at`. */
export function after(bytes: Buffer, at: number): number {
  const several = (count: number, from: number): number => {
    let end = from;
    for (let i = 0; i < count; i++) end = after(bytes, end);
    return end;
  };
  switch (bytes[at]) {
    case 97:
      return at + 2;
    case 98:
      return at + 5;
    case 70:
      return at + 9;
    case 106:
      return at + 1;
    case 115:
    case 119:
      return at + 2 + bytes[at + 1]!;
    case 100:
    case 107:
    case 118:
      return at + 3 + bytes.readUInt16BE(at + 1);
    case 109:
      return at + 5 + bytes.readUInt32BE(at + 1);
    case 77:
      return at + 6 + bytes.readUInt32BE(at + 1);
    case 110:
      return at + 3 + bytes[at + 1]!;
    case 111:
      return at + 6 + bytes.readUInt32BE(at + 1);
    case 104:
      return several(bytes[at + 1]!, at + 2);
    case 105:
      return several(bytes.readUInt32BE(at + 1), at + 5);
    case 108:
      return several(bytes.readUInt32BE(at + 1) + 1, at + 5);
    case 116:
      return several(2 * bytes.readUInt32BE(at + 1), at + 5);
    case 88:
    case 120:
      return after(bytes, at + 1) + 12;
    case 89:
      return after(bytes, at + 1) + 8;
    case 90:
      return after(bytes, at + 3) + 4 + 4 * bytes.readUInt16BE(at + 1);
    case 113:
      return several(3, at + 1);
    case 112:
      return at + 1 + bytes.readUInt32BE(at + 1);
    default:
      throw new Error(`a term with tag ${bytes[at]}`);
  }
}
