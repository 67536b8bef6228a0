// Makes recorded heartbeats useless. An old heartbeat is dropped for its time, and a recent one because we
// remember the time of each node's last heartbeat.

import type { GossipPacket, HeartbeatFormat } from "../gossip/packet.ts";
import { openHeartbeat, sealHeartbeat } from "./packet.ts";

export interface AuthenticatedFormatOptions {
  /** Returns the current keys. All of them are accepted, and we send with the first. */
  readonly keys: () => readonly Buffer[];
  readonly keyAdvice: string;
  readonly maxClockSkew: number;
}

export class AuthenticatedFormat implements HeartbeatFormat {
  readonly keyAdvice: string;
  readonly #options: AuthenticatedFormatOptions;
  /** The time in each node's last accepted heartbeat. */
  readonly #lastTimes = new Map<string, number>();
  #prunedAt = 0;

  constructor(options: AuthenticatedFormatOptions) {
    this.#options = options;
    this.keyAdvice = options.keyAdvice;
  }

  /** @throws if the node no longer has a cookie */
  encode(self: string): Buffer {
    return sealHeartbeat({ node: self, time: Date.now() }, this.#options.keys()[0] as Buffer);
  }

  decode(packet: Buffer, self: string): GossipPacket {
    const { keys, maxClockSkew } = this.#options;
    const heartbeat = openHeartbeat(packet, keys());
    if (typeof heartbeat === "string") return { kind: heartbeat };

    const { node, time } = heartbeat;
    if (node === self) return { kind: "own" };

    const now = Date.now();
    const skew = Math.abs(time - now);
    if (skew > maxClockSkew) {
      const reason = `The time in a heartbeat of ${node} is ${skew} ms ${time > now ? "ahead of" : "behind"} this host's clock, but max_clock_skew is ${maxClockSkew} ms. Synchronize the clocks of both hosts. If they agree, someone is replaying old heartbeats.`;
      return { kind: "skewed", node, reason };
    }
    if (time <= (this.#lastTimes.get(node) ?? -1)) return { kind: "replayed", node };

    this.#prune(now);
    this.#lastTimes.set(node, time);
    return { kind: "heartbeat", node };
  }

  /** Forgets the heartbeats that are old enough to be dropped for their time alone. */
  #prune(now: number): void {
    const { maxClockSkew } = this.#options;
    if (Math.abs(now - this.#prunedAt) < maxClockSkew) return;

    this.#prunedAt = now;
    for (const [node, time] of this.#lastTimes) if (time < now - maxClockSkew) this.#lastTimes.delete(node);
  }
}
