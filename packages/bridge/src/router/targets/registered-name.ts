import type { Connection, HiddenNode } from "@isthmus/core";
import { type Atom, atom, Pid, Reference } from "@isthmus/etf";
import { referenceNumbers } from "@isthmus/etf/raw";
import { type Clock, isIsthmusError, type Timer } from "@isthmus/wire";
import type { Barriers } from "../flow/barriers.ts";
import type { NodeChoice } from "./node-choice.ts";

/** The third word of references for monitors of exported names. No proxy and no other reference of our node has it. */
const NAME_WORD = 0x6e616d65;
const WORD_0 = 2 ** 18;
/**
 * When nodes without the name are asked again. While another node has it: soon after each change, because applications start and
 * restart together, and then ever more rarely. While none has it: always, but with more names than this each of them more rarely.
 */
const ELSEWHERE = { firstMs: 10, maxMs: 5000 };
const NOWHERE_MS = 100;
const NAMES_AT_ONCE = 100;

/** A monitor of a name at a node. */
export interface NameMonitor {
  readonly name: RegisteredName;
  readonly ref: Reference;
}

/** A name of a cluster, and the nodes that may have it. */
interface ChosenName {
  readonly name: Atom;
  readonly cluster: {
    readonly creation: number;
    readonly node: HiddenNode;
    readonly names: Set<RegisteredName>;
  };
  readonly choice: NodeChoice;
}

/** The part of the common state that it needs. */
interface Context {
  readonly clock: Clock;
  readonly states: ReadonlyMap<
    Connection,
    { readonly barriers: Barriers; readonly names: Map<string, NameMonitor> }
  >;
}

/** What is known of the name at one connected node. */
interface AtNode {
  readonly connection: Connection;
  /** The key of our monitor; undefined when the name was missing. */
  monitor: string | undefined;
  /** Whether it is registered. Nodes that cannot be asked count as having it. */
  has: boolean;
}

/**
 * Finds out on which nodes of a route a name is registered. A monitor gives no positive answer; but when a barrier behind it is
 * answered first, the process exists, and its DOWN will tell when it has ended.
 */
export class RegisteredName implements ChosenName {
  readonly name: Atom;
  readonly cluster: ChosenName["cluster"];
  readonly choice: NodeChoice;
  /** Whether it was used since this was last set to false. */
  isUsed = true;
  readonly #context: Context;
  readonly #charge: ((connection: Connection) => void) | undefined;
  readonly #nodes = new Map<Atom, AtNode>();
  #timer: Timer | undefined;
  #delay: number | undefined;
  #elsewhereMs = ELSEWHERE.firstMs;
  #nowhereSince: number | undefined;

  /** @param charge charges the caller who has brought the name, and fails when the node may not learn it */
  constructor(
    { name, cluster, choice }: ChosenName,
    context: Context,
    charge?: (connection: Connection) => void,
  ) {
    this.name = name;
    this.cluster = cluster;
    this.choice = choice;
    this.#context = context;
    this.#charge = charge;
    this.#nowhereSince = context.clock.now();
    cluster.names.add(this);
    if (cluster.creation === 0) return;
    for (const node of choice.nodes) {
      const connection = cluster.node.connection(node);
      if (connection !== undefined) this.up(connection);
    }
  }

  /** Whether a node is connected and has the name. */
  has(node: Atom): boolean {
    return this.#nodes.get(node)?.has === true;
  }

  /** The nodes that have the name, and those that cannot be asked; for how long there has been neither, in milliseconds. */
  status(): { nodes: string[]; unknown: string[]; nowhereMs: number | undefined } {
    const having = [...this.#nodes.values()].filter(({ has }) => has).map(({ connection }) => connection);
    const names = (known: boolean) =>
      having.filter((one) => canAsk(one) === known).map(({ peer }) => peer.text);
    const since = this.#nowhereSince;
    const nowhereMs = since === undefined ? undefined : this.#context.clock.now() - since;
    return { nodes: names(true), unknown: names(false), nowhereMs };
  }

  /** A node has connected to the bridge. */
  up(connection: Connection): void {
    if (!this.choice.nodes.includes(connection.peer)) return;
    this.#nodes.set(connection.peer, { connection, monitor: undefined, has: !canAsk(connection) });
    this.#askMissing();
    this.#changed();
  }

  /** A connection is lost. */
  down(connection: Connection): void {
    if (this.#at(connection) === undefined) return;
    this.#nodes.delete(connection.peer);
    this.#askMissing();
    this.#changed();
  }

  /** Our monitor has ended: the process has, or there was none. */
  ended(connection: Connection, monitor: string): void {
    const at = this.#at(connection);
    if (at?.monitor !== monitor) return;
    const had = at.has;
    at.monitor = undefined;
    at.has = false;
    // it may have been registered again, and elsewhere since we asked
    if (had) {
      this.#elsewhereMs = ELSEWHERE.firstMs;
      this.#askMissing();
    }
    this.#changed();
  }

  /** A caller got `noproc`: the name may have been unregistered while its process lives. */
  missing(connection: Connection): void {
    const at = this.#at(connection);
    if (at?.has !== true || !canAsk(connection)) return;
    this.#demonitor(at);
    at.has = false;
    this.#askMissing();
    this.#changed();
  }

  /** Asks no more. */
  close(): void {
    this.cluster.names.delete(this);
    for (const at of this.#nodes.values()) this.#demonitor(at);
    this.#nodes.clear();
    this.#timer?.cancel();
  }

  #at(connection: Connection): AtNode | undefined {
    const at = this.#nodes.get(connection.peer);
    return at?.connection === connection ? at : undefined;
  }

  #askMissing(): void {
    for (const at of this.#nodes.values())
      if (at.monitor === undefined && canAsk(at.connection)) this.#ask(at);
  }

  #ask(at: AtNode): void {
    const { connection } = at;
    const state = this.#context.states.get(connection);
    if (state === undefined) return;
    try {
      this.#charge?.(connection);
    } catch (error) {
      // the node never learns the name from us
      if (!isIsthmusError(error)) throw error;
      return;
    }
    const ref = new Reference(atom(connection.localName), connection.localCreation, [
      ...[++lastNumber % WORD_0, Math.floor(lastNumber / WORD_0), NAME_WORD],
    ]);
    const monitor = referenceNumbers(ref);
    at.monitor = monitor;
    state.names.set(monitor, { name: this, ref });
    connection.signals.monitor(watcher(connection), this.name, ref);
    void state.barriers.reached(connection).then(() => {
      if (at.monitor !== monitor) return;
      at.has = true;
      this.#elsewhereMs = ELSEWHERE.firstMs;
      this.#changed();
    });
  }

  #demonitor(at: AtNode): void {
    const { connection, monitor } = at;
    const names = this.#context.states.get(connection)?.names;
    const ref = monitor && names?.get(monitor)?.ref;
    at.monitor = undefined;
    if (!ref || connection.closeReason !== undefined) return;
    names!.delete(monitor!);
    connection.signals.demonitor(watcher(connection), this.name, ref);
  }

  /** Decides when to ask again. */
  #changed(): void {
    const { clock } = this.#context;
    const nodes = [...this.#nodes.values()];
    const isSomewhere = nodes.some(({ has }) => has);
    if (isSomewhere) this.#nowhereSince = undefined;
    else this.#nowhereSince ??= clock.now();
    const isMissing = nodes.some(({ monitor, has }) => monitor === undefined && !has);
    const nowhere = NOWHERE_MS * Math.ceil(this.cluster.names.size / NAMES_AT_ONCE);
    const delay = !isMissing ? undefined : isSomewhere ? this.#elsewhereMs : nowhere;
    if (delay === this.#delay) return;
    this.#timer?.cancel();
    this.#delay = delay;
    this.#timer =
      delay === undefined
        ? undefined
        : clock.after(delay, () => {
            this.#delay = undefined;
            this.#elsewhereMs = Math.min(this.#elsewhereMs * 2, ELSEWHERE.maxMs);
            this.#askMissing();
          });
  }
}

/** Whether a node answers. Another site's bridge chooses the node itself. */
function canAsk({ isBeam, peerIsBridge }: Connection): boolean {
  return isBeam && !peerIsBridge;
}

function watcher({ localName, localCreation }: Connection): Pid {
  return new Pid(atom(localName), 0, 0, localCreation);
}

let lastNumber = 0;
