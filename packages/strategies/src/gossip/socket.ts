import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { isIPv6 } from "node:net";

export interface GossipSocketOptions {
  readonly port: number;
  /** Address to bind to. */
  readonly ifAddr: string;
  /** Destination: a multicast group, or a broadcast address with `broadcastOnly`. */
  readonly multicastAddr: string;
  /** Our address on the interface to use (IPv6: `::%eth0`); undefined lets the system choose. */
  readonly multicastIf: string | undefined;
  readonly multicastTtl: number;
  /** Whether programs on this host receive our packets. */
  readonly multicastLoopback: boolean;
  /** If set, the socket does not join a multicast group. */
  readonly broadcastOnly: boolean;
}

/** Events of a {@link GossipSocket}. */
export interface GossipSocketEvents {
  packet(packet: Buffer, sender: string): void;
  /** The socket is broken. Not called after `close`. */
  failed(error: Error): void;
}

/** A UDP socket for heartbeats. Programs on one host can share its port. */
export class GossipSocket {
  readonly #options: GossipSocketOptions;
  readonly #socket: Socket;
  #closed: Promise<unknown> | undefined;

  /** Binds, and joins the group. @throws the system's error */
  static async open(options: GossipSocketOptions, events: GossipSocketEvents): Promise<GossipSocket> {
    const socket = createSocket({ type: isIPv6(options.multicastAddr) ? "udp6" : "udp4", reuseAddr: true });
    try {
      socket.bind({ port: options.port, address: options.ifAddr });
      await once(socket, "listening");
      const opened = new GossipSocket(socket, options);
      opened.#configure();
      socket.on("message", (packet, { address }) => events.packet(packet, address));
      socket.on("error", (error) => {
        if (opened.#closed === undefined) events.failed(error);
      });
      // discovery alone must not keep the process alive
      socket.unref();
      return opened;
    } catch (error) {
      socket.close();
      throw error;
    }
  }

  private constructor(socket: Socket, options: GossipSocketOptions) {
    this.#socket = socket;
    this.#options = options;
  }

  /** Rejects with the system's error; the socket stays usable. */
  send(packet: Buffer): Promise<void> {
    const { port, multicastAddr } = this.#options;
    return new Promise((resolve, reject) => {
      this.#socket.send(packet, port, multicastAddr, (error) => (error ? reject(error) : resolve()));
    });
  }

  /** Joins the group again, because an interface loses its membership when it goes down. */
  rejoin(): void {
    const { multicastAddr, multicastIf, broadcastOnly } = this.#options;
    if (broadcastOnly) return;
    try {
      this.#socket.dropMembership(multicastAddr, multicastIf);
    } catch {
      // the interface has already lost its membership
    }
    this.#socket.addMembership(multicastAddr, multicastIf);
  }

  /** It is safe to call this more than once. */
  async close(): Promise<void> {
    if (this.#closed === undefined) {
      this.#closed = once(this.#socket, "close");
      this.#socket.close();
    }
    await this.#closed;
  }

  #configure(): void {
    const { multicastAddr, multicastIf, multicastTtl, multicastLoopback, broadcastOnly } = this.#options;
    if (!isIPv6(multicastAddr)) this.#socket.setBroadcast(true);
    if (broadcastOnly) return;
    this.#socket.setMulticastTTL(multicastTtl);
    this.#socket.setMulticastLoopback(multicastLoopback);
    if (multicastIf !== undefined) this.#socket.setMulticastInterface(multicastIf);
    this.#socket.addMembership(multicastAddr, multicastIf);
  }
}
