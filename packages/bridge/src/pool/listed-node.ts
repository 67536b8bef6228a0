// What a pool does on one node: it starts the `pg` scope for the list, and reads the list in rounds to learn about the other
// bridges. Bridges never talk to each other, so each node is the only source of what we believe about the bridges on that node.
//
// The rounds also find bridges whose machine has frozen or vanished. Such a bridge closes no socket, so the node would keep it
// listed until the tick time is over. Every bridge sends every node something in each round, and asks the node how many packets it
// has read from the next bridge in name order. If that count stands still, we tell the node to disconnect that bridge. A ping would
// not do: it queues behind calls, so an overloaded bridge would be evicted.

import type { Connection, HiddenNode, Process } from "@isthmus/core";
import { type Atom, atom, Pid, type Term, Tuple } from "@isthmus/etf";
import { type Clock, isIsthmusError, type Logger } from "@isthmus/wire";
import { LIST_SCOPE, poolGroup, readBadge, type Standing } from "./list-terms.ts";

export const ROUND_MS = 250;
/** A bridge is evicted when the node has read nothing from it in this many answered rounds. */
const STILL_ROUNDS = 4;
/** Bridges beyond this number are ignored, which bounds the work that a node can cause by making them up. */
const MAX_BRIDGES = 64;
/** No process has this name. The message exists only to increase the node's packet count. */
const HEARTBEAT = atom("isthmus_heartbeat");
const OK = atom("ok");

/** What the nodes of one cluster share. */
export interface ListedNodeContext {
  readonly pool: string;
  readonly node: HiddenNode;
  /** The process of the bridge that owns the monitors. */
  readonly process: Process;
  readonly logger: Logger;
  readonly clock: Clock;
  /** Called when the node has a new scope, which does not know our members yet. */
  onScope(node: Atom): void;
  /** Called when one of the node's public fields has changed. */
  onChange(): void;
  onEvicted(): void;
}

/** One connected node, as the pool sees it. */
export class ListedNode {
  readonly name: Atom;
  /** `otp` nodes hold a list and seats. `other` nodes, such as Node.js programs and C nodes, cannot. */
  kind: "unknown" | "otp" | "other";
  /** The other bridges of the pool on this node. */
  bridges: ReadonlyMap<Atom, Standing> = new Map();
  /** What the node lists about this bridge. It is undefined until we are listed. */
  own: Standing | undefined;
  readonly #connection: Connection;
  readonly #context: ListedNodeContext;
  #hasScope = false;
  #isAsking = false;
  #isClosed = false;
  #hasNodeInfo = true;
  /** The list as text, to notice changes. */
  #seen = "";
  /** The last packet count of each watched bridge, and for how many rounds it has not changed. */
  #counts = new Map<Atom, { readonly packets: Term; readonly still: number }>();
  /** Rounds before this time do not count against other bridges. */
  #patientUntil = 0;

  constructor(connection: Connection, context: ListedNodeContext) {
    this.name = connection.peer;
    this.kind = connection.isBeam && !connection.peerIsBridge ? "unknown" : "other";
    this.#connection = connection;
    this.#context = context;
  }

  get isOpen(): boolean {
    return !this.#isClosed && this.#connection.closeReason === undefined;
  }

  /**
   * Whether another bridge serves more than we do. If so, we leave to that bridge whatever we can serve only
   * through silent nodes.
   */
  isOutdone(score: number): boolean {
    return [...this.bridges.values()].some((other) => !other.isStopping && other.score > score);
  }

  /** Calls a function of OTP on the node. It waits until the node answers or disconnects. */
  call(module: string, name: string, args: readonly Term[]): Promise<Term> {
    if (!this.isOpen) return Promise.reject(new Error(`${this.name.text} is not connected`));
    return this.#context.node.processes.erpc.call(this.name, module, name, args, { timeoutMs: Infinity });
  }

  round(): void {
    if (this.kind === "other" || !this.isOpen) return;
    // sent even while an answer is outstanding, because backpressure may keep us from reading it
    this.#context.process.send({ name: HEARTBEAT, node: this.name }, OK);
    if (this.#isAsking) return;
    this.#isAsking = true;
    (this.#hasScope ? this.#inspect() : this.#startScope())
      // The node is shutting down or gave an invalid answer. It is asked again in the next round.
      .catch(() => undefined)
      .finally(() => (this.#isAsking = false));
  }

  close(): void {
    this.#isClosed = true;
  }

  async #startScope(): Promise<void> {
    const { process, onScope, onChange } = this.#context;
    // `already_started` is just as good
    const started = await this.call("pg", "start", [LIST_SCOPE]).catch((error: unknown) => {
      if (this.kind === "otp" || !isIsthmusError(error) || error.code !== "RPC_FAILED") throw error;
    });
    if (!this.isOpen) return;
    this.kind = started === undefined ? "other" : "otp";
    onChange();
    if (started === undefined) return;
    this.#hasScope = true;
    // nothing supervises the scope, so we start it again if it ends
    process.monitor({ name: LIST_SCOPE, node: this.name }, { onDown: () => (this.#hasScope = false) });
    onScope(this.name);
  }

  async #inspect(): Promise<void> {
    const { clock, pool } = this.#context;
    const askedAt = clock.now();
    const watched = this.#watched();
    const [members, ...counts] = await Promise.all([
      this.call("pg", "get_members", [LIST_SCOPE, poolGroup(pool)]),
      ...watched.map((bridge) => this.#packetsFrom(bridge)),
    ]);
    // After a network outage, TCP resumes each connection at a different time, up to the length of the outage
    // later. So if our own answer was late, we give the other bridges the same amount of extra time.
    const took = clock.now() - askedAt;
    if (took > 2 * ROUND_MS) this.#patientUntil = Math.max(this.#patientUntil, clock.now() + took);
    await this.#read(members);
    const before = this.#counts;
    this.#counts = new Map();
    if (clock.now() < this.#patientUntil) return;
    for (const [index, bridge] of watched.entries()) {
      const packets = counts[index];
      if (packets === undefined || !this.bridges.has(bridge)) continue;
      const last = before.get(bridge);
      const still = last?.packets === packets ? last.still + 1 : 0;
      if (still < STILL_ROUNDS) this.#counts.set(bridge, { packets, still });
      else this.#evict(bridge);
    }
  }

  /**
   * The bridges to watch. Normally this is only the next one in name order. While that one looks frozen we
   * watch all of them, because others may share its machine.
   */
  #watched(): Atom[] {
    if (!this.#hasNodeInfo || this.own === undefined) return [];
    const all = [...this.bridges.keys()].sort((one, other) => (one.text < other.text ? -1 : 1));
    if ([...this.#counts.values()].some(({ still }) => still > 0)) return all;
    const next = all.find(({ text }) => text > this.#context.node.name) ?? all[0];
    return next === undefined ? [] : [next];
  }

  /** `net_kernel:node_info/2` is exported but undocumented, so a future OTP may drop it. */
  async #packetsFrom(bridge: Atom): Promise<Term | undefined> {
    try {
      const answer = await this.call("net_kernel", "node_info", [bridge, atom("in")]);
      const [tag, packets] = answer instanceof Tuple ? answer.elements : [];
      return tag === OK && (typeof packets === "number" || typeof packets === "bigint") ? packets : undefined;
    } catch (error) {
      const reason = isIsthmusError(error) ? error.context["reason"] : undefined;
      if (reason !== atom("undef")) throw error;
      if (this.#hasNodeInfo) this.#context.logger.warn({ node: this.name.text }, "pool relies on tick time");
      this.#hasNodeInfo = false;
      return undefined;
    }
  }

  /** Any node can join the pool's group, so only a hidden node with a badge counts as a bridge. */
  async #read(members: Term | undefined): Promise<void> {
    const listed = new Map<Atom, Standing>();
    for (const member of Array.isArray(members) ? (members as readonly Term[]) : []) {
      if (!(member instanceof Pid) || listed.size > MAX_BRIDGES) continue;
      const standing = readBadge(member);
      if (standing !== undefined) listed.set(member.node, standing);
    }
    const text = JSON.stringify(Array.from(listed, ([{ text }, standing]) => [text, standing]));
    if (text === this.#seen) return;
    const hidden = await this.call("erlang", "nodes", [atom("hidden")]);
    const self = atom(this.#context.node.name);
    this.#seen = text;
    this.own = listed.get(self);
    this.bridges = new Map(
      [...listed].filter(([node]) => node !== self && Array.isArray(hidden) && hidden.includes(node)),
    );
    this.#context.onChange();
  }

  #evict(bridge: Atom): void {
    const { logger, onEvicted } = this.#context;
    logger.warn({ node: this.name.text, bridge: bridge.text }, "pool bridge evicted");
    onEvicted();
    this.call("erlang", "disconnect_node", [bridge]).catch(() => undefined);
  }
}
