import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { isIPv6 } from "node:net";

export interface GossipSocketOptions {
  readonly port: number;
  /** Address to bind to. */
  readonly ifAddr: string;
  /** Destination: a multicast group, or a broadcast address with `broadcastOnly`. */
  readonly multicastAddr: string;
  /**
   * The local address of the interface to use, such as `::%eth0` for IPv6. If undefined, the system chooses.
   */
  readonly multicastIf: string | undefined;
  readonly multicastTtl: number;
  /** Whether programs on this host receive our packets. */
  readonly multicastLoopback: boolean;
  /** If set, the socket does not join a multicast group. */
  readonly broadcastOnly: boolean;
}

/** Callbacks through which a {@link GossipSocket} reports packets and errors. */
export interface GossipSocketEvents {
  packet(packet: Buffer, sender: string): void;
  /** The socket is broken. Not called after `close`. */
  failed(error: Error): void;
}

/** A UDP socket for heartbeats. Several processes on one host can bind to the same port. */
export class GossipSocket {
  readonly #options: GossipSocketOptions;
  readonly #socket: Socket;
  #closed: Promise<unknown> | undefined;

  /** Binds the socket and joins the multicast group. @throws the system's error */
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
      // Discovery alone must not keep the process alive.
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

  /** Sends a packet to the group. If that fails, the promise rejects but the socket stays usable. */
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
      // The interface has already lost its membership.
    }
    this.#socket.addMembership(multicastAddr, multicastIf);
  }

  /** Closes the socket. It is safe to call more than once. */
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
