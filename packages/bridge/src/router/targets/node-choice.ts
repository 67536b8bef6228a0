import { SIGNAL, type Signal } from "@isthmus/core/channel";
import { type Atom, atom, type Pid, type Reference } from "@isthmus/etf";
import { pidKey } from "@isthmus/etf/raw";
import type { Balance } from "../../plan/options.ts";
import { pattern } from "../../policy/pattern.ts";
import type { ConnectedNodes } from "../connected-nodes.ts";

/** Maximum number of callers whose request may still follow its ended monitor. */
const MAX_ENDED = 1000;

/** The connected nodes that {@link NodeChoice} chooses from. */
export type Reachable = Pick<ConnectedNodes, "version" | "has" | "names" | "isLeaving">;

/** Nodes that are preferred. */
type Preferred = Pick<Reachable, "has">;

/** A caller that monitors a name: the node of its monitor, and the last monitor until the caller has sent a message. */
interface Held {
  readonly node: Atom;
  count: number;
  ref: Reference | undefined;
}

/**
 * Chooses among the nodes of a route or rule. Nodes are given by name, and are dialled when needed, or by a pattern for connected
 * nodes. While a caller monitors a name, as `gen_server:call` does, all its signals to the name go to the node of the monitor. So does
 * the request of a call whose monitor has ended before it came.
 */
export class NodeChoice {
  readonly balance: Balance;
  readonly #given: readonly string[];
  readonly #among: Reachable;
  readonly #held = new Map<string, Held>();
  readonly #ended = new Map<string, Held>();
  readonly #changes: boolean;
  #nodes: readonly Atom[] = [];
  #version = -1;
  #turn = 0;

  /** @param nodes names and patterns */
  constructor(nodes: readonly string[], balance: Balance, among: Reachable) {
    this.#given = nodes;
    this.balance = balance;
    this.#among = among;
    this.#changes = nodes.some((node) => node.includes("*"));
    if (!this.#changes) this.#nodes = nodes.map((node) => atom(node));
  }

  /** Whether `other` has the same nodes and balance. */
  equals(other: NodeChoice): boolean {
    const [own, theirs] = [this, other].map((one) => JSON.stringify([one.balance, one.#given]));
    return own === theirs && this.#among === other.#among;
  }

  /** The present nodes, in order of preference. */
  get nodes(): readonly Atom[] {
    if (this.#changes && this.#version !== this.#among.version) {
      this.#nodes = this.#matching();
      this.#version = this.#among.version;
    }
    return this.#nodes;
  }

  /** Whether there may be more than one node. */
  get chooses(): boolean {
    return this.#changes || this.#nodes.length > 1;
  }

  /**
   * Chooses the node for a signal: the node of its sender's monitor, or else the first (with `round_robin`, the next) of the
   * preferred nodes. If there is none, the first that is up; if none is up, the first is dialled. Undefined when there is no node.
   * @param signal one to a name
   */
  pick(signal?: Signal, preferred?: Preferred): Atom | undefined {
    const bound = this.#held.size + this.#ended.size > 0 && signal && this.#bound(signal);
    if (bound) return bound;
    const { nodes } = this;
    if (nodes.length < 2) return nodes[0];
    return (preferred && this.#next(nodes, preferred)) ?? this.#next(nodes, this.#among) ?? this.#next(nodes);
  }

  /** `caller` monitors `name` on `node`: its signals go there until {@link NodeChoice.release}. */
  hold(caller: Pid, name: Atom, node: Atom, ref: Reference): void {
    if (!this.chooses) return;
    const id = key(caller, name);
    const held = this.#held.get(id) ?? { node, count: 0, ref };
    held.count++;
    held.ref = ref;
    this.#held.set(id, held);
  }

  /** Reverts one {@link NodeChoice.hold}. */
  release(caller: Pid, name: Atom): void {
    if (this.#held.size === 0) return;
    const id = key(caller, name);
    const held = this.#held.get(id);
    if (held === undefined || --held.count > 0) return;
    this.#held.delete(id);
    if (held.ref === undefined) return;
    this.#ended.set(id, held);
    if (this.#ended.size > MAX_ENDED) this.#ended.delete(this.#ended.keys().next().value!);
  }

  /** The node of the sender's monitor. */
  #bound(signal: Signal): Atom | undefined {
    const id = key(signal.from as Pid, signal.to as Atom);
    const isMessage = signal.kind === SIGNAL.SEND;
    const held = this.#held.get(id);
    if (held !== undefined) {
      if (isMessage) held.ref = undefined;
      return held.node;
    }
    const ended = this.#ended.get(id);
    if (ended === undefined) return undefined;
    this.#ended.delete(id);
    return isMessage && mentions(signal, ended.ref!) ? ended.node : undefined;
  }

  /** The next node in turn that is in `among`. */
  #next(nodes: readonly Atom[], among?: Preferred): Atom | undefined {
    const start = this.balance === "round_robin" ? this.#turn : 0;
    for (let i = start; i < start + nodes.length; i++) {
      const node = nodes[i % nodes.length]!;
      if (among !== undefined && !among.has(node)) continue;
      // not one more than before, or the node behind a missing one would get the calls of both
      this.#turn = (i + 1) % nodes.length;
      return node;
    }
    return undefined;
  }

  #matching(): Atom[] {
    const connected = this.#among.names();
    const nodes = new Set<Atom>();
    for (const given of this.#given) {
      const { literal, matches } = pattern(given);
      if (literal) nodes.add(atom(given));
      else {
        const matching = connected.filter(({ text }) => matches(text));
        const staying = matching.filter((node) => !this.#among.isLeaving(node));
        for (const node of staying.length > 0 ? staying : matching) nodes.add(node);
      }
    }
    return [...nodes];
  }
}

function key(caller: Pid, name: Atom): string {
  return `${pidKey(caller)} ${name.text}`;
}

/** Whether a message contains a reference: the request of a call has that of its monitor. */
function mentions({ bytes, bodyStart, bodyEnd }: Signal, { creation, words }: Reference): boolean {
  const encoded = Buffer.alloc(4 * (words.length + 1));
  for (const [i, word] of [creation, ...words].entries()) encoded.writeUInt32BE(word, 4 * i);
  return bytes.subarray(bodyStart, bodyEnd).includes(encoded);
}
