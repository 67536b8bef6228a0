// Counts messages, and measures how long calls take and whether they fail.
//
// A caller monitors its server, sends the request, and gets a reply that carries the monitor's reference. A call can
// therefore be looked up by that reference or by its caller. These lookups use fixed-size tables, so a call allocates
// nothing. If a call is still in flight when a newer call needs its slot, the older call moves to a map. Slow calls are
// therefore counted correctly even during a flood of fast calls. Remote function calls always use the map, because they
// are so expensive that a map entry makes no difference.

import { SIGNAL, type Signal } from "@isthmus/core/channel";
import { atom, Pid, Reference } from "@isthmus/etf";
import { referenceNumbers } from "@isthmus/etf/raw";
import type { Clock } from "@isthmus/wire";
import { OPERATION } from "../policy/operation.ts";
import type { Delivery } from "../router/delivery.ts";
import { callerMonitor } from "../router/relations/caller-monitor.ts";
import type { ClusterMonitor } from "../router/relations/relation.ts";
import { outcomeOfDown, requestReference, sizeOf } from "../tracing/call-signals.ts";
import { readBody, Taps } from "./tap.ts";
import { type NodeTraffic, Traffic, type TrafficStatus, UNNAMED, type UnnamedTraffic } from "./traffic.ts";

const SLOT_BITS = 13;
const SLOTS = 1 << SLOT_BITS;
/**
 * How many numbers identify a call. They are the reference's creation, the reference's three words, and the caller's id
 * and serial.
 */
const WIDTH = 6;
const NOPROC = atom("noproc");
/** The size of the longest encoding of `noproc`. */
const NOPROC_BYTES = 9;
/** Stored as the start time of a monitor whose caller has not sent a request yet. */
const NO_REQUEST = -1;

/** A call in flight that is stored in the map instead of a table slot. */
interface OpenCall {
  readonly traffic: Traffic;
  readonly node: NodeTraffic | undefined;
  readonly since: number;
  /** Whether this is an `erpc` call, whose result arrives as the exit reason of a process. */
  readonly isSpawn: boolean;
}

/**
 * Keeps the traffic counters. Only routes and rules get their own counters. Other names do not, because nodes can make
 * up any number of names.
 */
export class TrafficMeter {
  readonly taps = new Taps();
  readonly #clock: Clock;
  readonly #unnamed: Traffic[] = [];
  readonly #named = new Map<string, Traffic>();
  readonly #calls: (Traffic | undefined)[] = new Array(SLOTS).fill(undefined);
  readonly #nodes: (NodeTraffic | undefined)[] = new Array(SLOTS).fill(undefined);
  readonly #keys = new Uint32Array(WIDTH * SLOTS);
  readonly #since = new Float64Array(SLOTS);
  /** The monitor reference of each slot, which is needed when the slot's call moves to the map. */
  readonly #refs: (Reference | undefined)[] = new Array(SLOTS).fill(undefined);
  /** The slot of each caller's last monitor. */
  readonly #byCaller = new Uint16Array(SLOTS);
  readonly #open = new Map<string, OpenCall>();
  /** How many calls in the map hash to each slot. The count is usually 0, in which case the map lookup is skipped. */
  readonly #openAt = new Uint32Array(SLOTS);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The counters of a route or rule. They survive a reload. */
  of(from: string, to: string, name: string): Traffic {
    const key = JSON.stringify([from, to, name]);
    const traffic = this.#named.get(key) ?? new Traffic(from, to, name);
    this.#named.set(key, traffic);
    return traffic;
  }

  /** Of the counters for traffic from the cluster `from`, keeps those listed in `used` and drops the rest. */
  keep(from: string, used: readonly Traffic[]): void {
    const kept = new Set(used);
    for (const [key, one] of this.#named) if (one.from === from && !kept.has(one)) this.#named.delete(key);
  }

  /** Creates the counters of a new direction. */
  direction(from: string, to: string): UnnamedTraffic {
    const [pid, rpc, group, mirror] = Object.values(UNNAMED).map((name) => new Traffic(from, to, name));
    this.#unnamed.push(pid!, rpc!, group!, mirror!);
    return { pid: pid!, rpc: rpc!, group: group!, mirror: mirror! };
  }

  status(): TrafficStatus[] {
    const used = this.#unnamed.filter(({ messages, failures }) => messages + failures > 0);
    return [...this.#named.values(), ...used].map((one) => one.status());
  }

  /** Records a monitor that may become a call. {@link TrafficMeter.ended} must be called when the monitor ends. */
  monitored(delivery: Delivery, ref: Reference): void {
    const { creation, words } = ref;
    const { id, serial } = delivery.signal.from as Pid;
    const slot = slotOf(creation, words[0]!);
    if (this.#calls[slot] !== undefined && this.#since[slot] !== NO_REQUEST) this.#moveToMap(slot);
    const at = slot * WIDTH;
    const keys = this.#keys;
    keys[at] = creation;
    for (let i = 0; i < 3; i++) keys[at + 1 + i] = words[i] ?? 0;
    keys[at + 4] = id;
    keys[at + 5] = serial;
    this.#calls[slot] = callsOf(delivery);
    this.#refs[slot] = ref;
    this.#since[slot] = NO_REQUEST;
    this.#byCaller[slotOf(id, serial)] = slot;
  }

  /** Counts a signal that was forwarded. */
  forwarded(delivery: Delivery): void {
    const { signal, to, operation } = delivery;
    const { kind, from } = signal;
    if (kind !== SIGNAL.SEND && kind !== SIGNAL.SPAWN_REQUEST) return;
    const bytes = sizeOf(signal);
    if ((to instanceof Reference || operation === OPERATION.REPLY) && this.#answer(delivery, bytes)) return;
    const traffic = delivery.traffic!;
    traffic.messages++;
    traffic.bytes += bytes;
    if (kind === SIGNAL.SPAWN_REQUEST) this.#spawned(delivery);
    // With full trust, messages are not classified, so `operation` is negative and any message may be a request.
    else if (from instanceof Pid && (operation === OPERATION.CALL || operation < 0))
      this.#requested(delivery, from);
    if (this.taps.size > 0) this.taps.see(callsOf(delivery), delivery, undefined, delivery.isRpc);
  }

  /** Counts a call whose receiver cannot be reached. */
  unreachable(delivery: Delivery): void {
    const { signal, isRpc, route, traffic } = delivery;
    const isCall = isRpc ? requestReference(delivery) !== undefined : signal.kind === SIGNAL.MONITOR;
    if (!isCall || traffic === undefined) return;
    callsOf(delivery).failures++;
    const node = route?.node && route.calls.nodes.get(route.node);
    if (node !== undefined) node.failures++;
  }

  /** Called when a monitor or spawn request ends. Counts a failure if the caller was still waiting for an answer. */
  ended(ref: Reference): void {
    const slot = this.#find(ref);
    if (slot < 0) {
      const call = this.#take(ref);
      call?.traffic.failed(call.node);
      return;
    }
    if (this.#since[slot] !== NO_REQUEST) this.#calls[slot]!.failed(this.#nodes[slot]);
    this.#calls[slot] = undefined;
  }

  /**
   * Handles the exit of a monitored process. For an `erpc` call, this is the answer.
   * @returns whether the process did not exist
   */
  down({ ref, source, target, watcher }: ClusterMonitor, signal: Signal): boolean {
    const isMissing = sizeOf(signal) <= NOPROC_BYTES && readBody(signal) === NOPROC;
    const slot = this.#find(ref);
    const open = slot < 0 ? this.#take(ref) : undefined;
    const traffic = open?.traffic ?? this.#calls[slot];
    if (traffic === undefined) return isMissing;
    const since = open?.since ?? this.#since[slot]!;
    const ms = since === NO_REQUEST ? undefined : this.#clock.now() - since;
    // A function that raises an exception counts as a failure, like a server that crashes.
    const outcome = open?.isSpawn ? outcomeOfDown(signal, true) : undefined;
    const isAnswer = outcome === "ok" || outcome === "throw";
    if (isAnswer) traffic.answered(ms!, sizeOf(signal), open!.node);
    else if (open !== undefined) traffic.failed(open.node);
    if (this.taps.size > 0 && (isMissing || ms !== undefined)) {
      const operation = isAnswer ? OPERATION.REPLY : -1;
      const tapped = { source: target, signal, node: source.peer, operation, to: watcher };
      this.taps.see(traffic, tapped, ms, open?.isSpawn === true);
    }
    return isMissing;
  }

  #requested(delivery: Delivery, caller: Pid): void {
    const slot = this.#findCaller(caller);
    if (slot < 0 || this.#calls[slot] !== callsOf(delivery)) return;
    if (this.#since[slot] === NO_REQUEST) this.#nodes[slot] = started(delivery);
    this.#since[slot] = this.#clock.now();
  }

  #spawned(delivery: Delivery): void {
    const ref = requestReference(delivery);
    if (ref === undefined) return;
    const since = this.#clock.now();
    this.#put(ref, { traffic: callsOf(delivery), node: started(delivery), since, isSpawn: true });
  }

  /** @returns whether the message answers a call in flight */
  #answer(delivery: Delivery, bytes: number): boolean {
    const { to } = delivery;
    const slot = to instanceof Reference ? this.#find(to) : to instanceof Pid ? this.#findCaller(to) : -1;
    if (slot >= 0 && this.#since[slot] !== NO_REQUEST) {
      this.#answered(delivery, bytes, this.#calls[slot]!, this.#nodes[slot], this.#since[slot]!);
      this.#calls[slot] = undefined;
      return true;
    }
    if (this.#open.size === 0) return false;
    const ref = to instanceof Reference ? to : answeredMonitor(delivery);
    const call = ref && this.#take(ref);
    if (call !== undefined) this.#answered(delivery, bytes, call.traffic, call.node, call.since);
    return call !== undefined;
  }

  #answered(
    answer: Delivery,
    bytes: number,
    traffic: Traffic,
    node: NodeTraffic | undefined,
    since: number,
  ): void {
    const ms = this.#clock.now() - since;
    traffic.answered(ms, bytes, node);
    if (this.taps.size > 0) this.taps.see(traffic, answer, ms, false);
  }

  #moveToMap(slot: number): void {
    const [traffic, node, since] = [this.#calls[slot]!, this.#nodes[slot], this.#since[slot]!];
    this.#put(this.#refs[slot]!, { traffic, node, since, isSpawn: false });
  }

  #put(ref: Reference, call: OpenCall): void {
    // If a node reuses a reference, the earlier call counts as failed.
    const before = this.#take(ref);
    before?.traffic.failed(before.node);
    this.#open.set(referenceNumbers(ref), call);
    this.#openAt[slotOf(ref.creation, ref.words[0]!)]!++;
  }

  #take(ref: Reference): OpenCall | undefined {
    const slot = slotOf(ref.creation, ref.words[0]!);
    if (this.#openAt[slot] === 0) return undefined;
    const key = referenceNumbers(ref);
    const call = this.#open.get(key);
    if (this.#open.delete(key)) this.#openAt[slot]!--;
    return call;
  }

  #find({ creation, words }: Reference): number {
    const slot = slotOf(creation, words[0]!);
    const at = slot * WIDTH;
    const keys = this.#keys;
    if (this.#calls[slot] === undefined || keys[at] !== creation) return -1;
    for (let i = 0; i < 3; i++) if (keys[at + 1 + i] !== (words[i] ?? 0)) return -1;
    return slot;
  }

  #findCaller({ id, serial }: Pid): number {
    const slot = this.#byCaller[slotOf(id, serial)]!;
    const at = slot * WIDTH;
    const isIts = this.#keys[at + 4] === id && this.#keys[at + 5] === serial;
    return isIts && this.#calls[slot] !== undefined ? slot : -1;
  }
}

/** The counters for the duration or failure of a call. */
function callsOf(delivery: Delivery): Traffic {
  return delivery.route?.calls ?? delivery.traffic!;
}

/** Counts a call as in flight on its node. Only routes and rules keep per-node statistics. */
function started({ route }: Delivery): NodeTraffic | undefined {
  return route?.node && route.calls.started(route.node);
}

/** Extracts the caller's monitor reference from an answer of the form `{Ref, Answer}`. */
function answeredMonitor({ signal, direction }: Delivery): Reference | undefined {
  const tag = callerMonitor(signal, OPERATION.REPLY);
  return tag && direction.translator.reference(tag);
}

/**
 * Hashes two numbers to a slot. Consecutive values of `b`, such as the references of one caller, get neighbouring
 * slots, which is good for the CPU cache.
 */
function slotOf(a: number, b: number): number {
  return ((Math.imul(a, 0x9e3779b1) >>> (32 - SLOT_BITS)) + b) & (SLOTS - 1);
}
