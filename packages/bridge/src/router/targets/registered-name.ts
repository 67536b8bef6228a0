// Finds out on which nodes a name is registered, and notices when that changes.
//
// The bridge monitors the name on each node. A successful monitor gets no reply, so a barrier is sent right after it.
// If the barrier is answered before a DOWN arrives, the process exists. For a `global` or via name, `whereis_name/1`
// first finds the pid to monitor. A BEAM does not report when a name is registered or unregistered, so nodes are also
// polled.

import type { Connection, HiddenNode } from "@isthmus/core";
import { type Atom, atom, Pid, Reference } from "@isthmus/etf";
import { referenceNumbers } from "@isthmus/etf/raw";
import { type Clock, isIsthmusError, type Timer } from "@isthmus/wire";
import type { ViaName } from "../../plan/via-name.ts";
import { atMost } from "../flow/at-most.ts";
import { stateOf } from "../state-of.ts";
import type { NodeChoice } from "./node-choice.ts";

/** The third word in the reference of a name's monitor. No other reference of our node uses this value. */
const NAME_WORD = 0x6e616d65;
const WORD_0 = 2 ** 18;
/** The polling interval while no node has the name. */
const NOWHERE_MS = 100;
/**
 * Once some node has the name, the polling interval starts at `FIRST_MS` after each change and doubles until it reaches
 * `STEADY_MS`. The first intervals are short because applications tend to restart together.
 */
const FIRST_MS = 10;
const STEADY_MS = 1000;
/** If more names than this are tracked, the polling intervals grow so that the total request rate stays bounded. */
const NAMES_AT_ONCE = 100;
const LOOKUP_TIMEOUT_MS = 60_000;
/** How long signals wait for the first answers. After that, they go to the best node that is known. */
const FIRST_ANSWER_MS = 1000;

/** A monitor that the bridge itself holds on a registered name. */
export interface NameMonitor {
  readonly name: RegisteredName;
  readonly ref: Reference;
}

/** The parts of a cluster and of the routers' shared state that are needed here. */
interface NameHost {
  readonly creation: number;
  readonly node: HiddenNode;
  readonly health: {
    readonly names: Set<RegisteredName>;
    readonly silent: { has(node: Atom): boolean };
    changed(): void;
  };
}
interface Context {
  readonly clock: Clock;
}

/** What is known about the name on one connected node. */
interface AtNode {
  readonly connection: Connection;
  /** The key of our monitor, or undefined if the name was missing. */
  monitor: string | undefined;
  /** The name or pid that the monitor watches. */
  address: Atom | Pid;
  /** Whether the node has the name. Nodes that cannot be asked count as having it. */
  has: boolean;
  isLookingUp: boolean;
  /** Called when the node has said whether it has the name, or no longer can. */
  onAnswer?: () => void;
}

/** Tracks one name in one cluster. */
export class RegisteredName {
  /** Set while no node is known to have the name, and nodes that were just added have not answered yet. */
  lookup: Promise<unknown> | undefined;
  readonly #cluster: NameHost;
  readonly #name: Atom;
  readonly #via: ViaName | undefined;
  readonly #context: Context;
  readonly #charge: ((connection: Connection) => void) | undefined;
  readonly #nodes = new Map<Atom, AtNode>();
  #choices: readonly NodeChoice[] = [];
  #rechecks = false;
  #timer: Timer | undefined;
  #delay: number | undefined;
  #backoffMs = FIRST_MS;
  #recheckedAt: number;
  #nowhereSince: number | undefined;

  /** @param charge counts the name against the caller's atom budget on a node, and throws if that budget is used up */
  constructor(
    { cluster, name, via }: { cluster: NameHost; name: Atom; via?: ViaName | undefined },
    context: Context,
    charge?: (connection: Connection) => void,
  ) {
    this.#cluster = cluster;
    this.#name = name;
    this.#via = via;
    this.#context = context;
    this.#charge = charge;
    this.#recheckedAt = context.clock.now();
    this.#nowhereSince = this.#recheckedAt;
    cluster.health.names.add(this);
  }

  /**
   * Sets the nodes to ask. Results for nodes that remain are kept, so a reload does not interrupt routing.
   * @param rechecks whether to keep polling the nodes that have the name. This is useful only if there is another node
   * to route to.
   */
  cover(choices: readonly NodeChoice[], rechecks: boolean): void {
    this.#choices = choices;
    this.#rechecks = rechecks;
    for (const [node, at] of this.#nodes) {
      if (this.#covers(node)) continue;
      this.#demonitor(at);
      this.#remove(at);
    }
    const added: AtNode[] = [];
    const isSomewhere = [...this.#nodes.values()].some(({ has }) => has);
    if (this.#cluster.creation !== 0)
      for (const node of choices.flatMap(({ nodes }) => nodes)) {
        const connection = this.#cluster.node.connection(node);
        if (connection !== undefined && !this.#nodes.has(node)) added.push(this.#add(connection));
      }
    if (!isSomewhere) this.#awaitAnswers(added);
    this.#askMissing();
    this.#changed();
  }

  /** Whether a node is connected and has the name. */
  has(node: Atom): boolean {
    return this.#nodes.get(node)?.has === true;
  }

  /** The process that has a via name on this node. */
  pidAt(node: Atom): Pid | undefined {
    const at = this.#nodes.get(node);
    return at?.has === true && at.address instanceof Pid ? at.address : undefined;
  }

  /**
   * Returns the nodes that have the name and the nodes that cannot be asked. If both lists are empty, `nowhereMs` says
   * for how long.
   */
  status(): { nodes: string[]; unknown: string[]; nowhereMs: number | undefined } {
    const having = [...this.#nodes.values()].filter(({ has }) => has).map(({ connection }) => connection);
    const names = (known: boolean) =>
      having.filter((one) => canAsk(one) === known).map(({ peer }) => peer.text);
    const since = this.#nowhereSince;
    const nowhereMs = since === undefined ? undefined : this.#context.clock.now() - since;
    return { nodes: names(true), unknown: names(false), nowhereMs };
  }

  up(connection: Connection): void {
    if (!this.#covers(connection.peer)) return;
    this.#add(connection);
    this.#askMissing();
    this.#changed();
  }

  down(connection: Connection): void {
    const at = this.#at(connection);
    if (at === undefined) return;
    at.monitor = undefined;
    this.#remove(at);
    this.#backoffMs = FIRST_MS;
    this.#askMissing();
    this.#changed();
  }

  /** Handles the DOWN of our monitor, which means that the process has exited or never existed. */
  ended(connection: Connection, monitor: string): void {
    const at = this.#at(connection);
    if (at?.monitor !== monitor) return;
    at.monitor = undefined;
    this.#lose(at);
  }

  /** Called when a caller got `noproc`. The name may have been unregistered while its process is still alive. */
  missing(connection: Connection): void {
    const at = this.#at(connection);
    if (at?.has === true && canAsk(connection) && this.#via === undefined) this.#lose(at);
  }

  close(): void {
    this.#cluster.health.names.delete(this);
    for (const at of this.#nodes.values()) {
      this.#demonitor(at);
      this.#remove(at);
    }
    this.#timer?.cancel();
  }

  #covers(node: Atom): boolean {
    return this.#choices.some((choice) => choice.covers(node));
  }

  #awaitAnswers(added: readonly AtNode[]): void {
    const { silent } = this.#cluster.health;
    const answers = added
      .filter(({ connection }) => canAsk(connection) && !silent.has(connection.peer))
      .map((at) => new Promise<void>((onAnswer) => Object.assign(at, { onAnswer })));
    if (answers.length === 0) return;
    const lookup = atMost(this.#context.clock, FIRST_ANSWER_MS, Promise.all([this.lookup, ...answers])).then(
      () => {
        if (this.lookup === lookup) this.lookup = undefined;
      },
    );
    this.lookup = lookup;
  }

  #remove(at: AtNode): void {
    this.#nodes.delete(at.connection.peer);
    at.onAnswer?.();
  }

  #add(connection: Connection): AtNode {
    const has = !canAsk(connection) && this.#via === undefined;
    const at = { connection, monitor: undefined, address: this.#name, has, isLookingUp: false };
    this.#nodes.set(connection.peer, at);
    return at;
  }

  #at(connection: Connection): AtNode | undefined {
    const at = this.#nodes.get(connection.peer);
    return at?.connection === connection ? at : undefined;
  }

  #lose(at: AtNode): void {
    const had = at.has;
    this.#demonitor(at);
    at.has = false;
    at.onAnswer?.();
    if (!had) return;
    // Poll again soon. The name may already be registered again, on this node or on another node.
    this.#backoffMs = FIRST_MS;
    this.#askMissing();
    this.#changed();
  }

  #askMissing(): void {
    for (const at of this.#nodes.values()) if (at.monitor === undefined) this.#ask(at);
  }

  #ask(at: AtNode): void {
    if (!canAsk(at.connection) || at.isLookingUp || at.connection.closeReason !== undefined) return;
    if (this.#via === undefined) this.#monitor(at, this.#name);
    else void this.#lookUp(at, this.#via);
  }

  async #lookUp(at: AtNode, { module, name }: ViaName): Promise<void> {
    const { connection } = at;
    const { peer } = connection;
    at.isLookingUp = true;
    const { erpc } = this.#cluster.node.processes;
    const options = { timeoutMs: LOOKUP_TIMEOUT_MS };
    // An exception means that the registry is not running on that node.
    const found = await erpc.call(peer, module, "whereis_name", [name], options).catch(() => undefined);
    at.isLookingUp = false;
    if (this.#nodes.get(peer) !== at) return;
    // Accept only a pid that is local to the node that we asked. If the process runs on another of the route's nodes,
    // we find it when we ask that node.
    if (!(found instanceof Pid) || found.node !== peer || !connection.hasCreation(found.creation))
      this.#lose(at);
    else if (at.monitor === undefined || !isSamePid(found, at.address)) this.#monitor(at, found);
  }

  /**
   * Replaces our monitor of the name on one node. If the node had the name, we assume that it still does until the new
   * monitor fires.
   */
  #monitor(at: AtNode, address: Atom | Pid): void {
    const { connection } = at;
    const state = stateOf(connection);
    try {
      this.#charge?.(connection);
    } catch (error) {
      if (!isIsthmusError(error)) throw error;
      at.onAnswer?.();
      return;
    }
    this.#demonitor(at);
    const words = [++lastNumber % WORD_0, Math.floor(lastNumber / WORD_0), NAME_WORD];
    const ref = new Reference(atom(connection.localName), connection.localCreation, words);
    const monitor = referenceNumbers(ref);
    at.monitor = monitor;
    at.address = address;
    state.names.set(monitor, { name: this, ref });
    connection.signals.monitor(watcher(connection), address, ref);
    if (at.has) return;
    void state.barriers.reached(connection).then(() => {
      if (connection.closeReason !== undefined || at.monitor !== monitor) return;
      at.has = true;
      at.onAnswer?.();
      this.#backoffMs = FIRST_MS;
      this.#changed();
    });
  }

  #demonitor(at: AtNode): void {
    const { connection, monitor, address } = at;
    const { names } = stateOf(connection);
    const ref = monitor && names.get(monitor)?.ref;
    at.monitor = undefined;
    if (!ref || connection.closeReason !== undefined) return;
    names.delete(monitor!);
    connection.signals.demonitor(watcher(connection), address, ref);
  }

  /** Checks that the name is still registered on the nodes that had it. */
  #recheck(): void {
    const { silent } = this.#cluster.health;
    this.#recheckedAt = this.#context.clock.now();
    for (const [node, at] of this.#nodes) if (at.has && !silent.has(node)) this.#ask(at);
  }

  #changed(): void {
    const isSomewhere = [...this.#nodes.values()].some(({ has }) => has);
    if (isSomewhere) this.#nowhereSince = undefined;
    else this.#nowhereSince ??= this.#context.clock.now();
    this.#schedule();
    this.#cluster.health.changed();
  }

  #schedule(): void {
    const { clock } = this.#context;
    const nodes = [...this.#nodes.values()].filter(({ connection }) => canAsk(connection));
    const isMissing = nodes.some(({ has }) => !has);
    const needsTimer = isMissing || (this.#rechecks && nodes.length > 0);
    const interval = this.#nowhereSince !== undefined ? NOWHERE_MS : isMissing ? this.#backoffMs : STEADY_MS;
    const factor = Math.ceil(this.#cluster.health.names.size / NAMES_AT_ONCE);
    const delay = needsTimer ? interval * factor : undefined;
    if (delay === this.#delay) return;
    this.#timer?.cancel();
    this.#delay = delay;
    if (delay === undefined) return;
    this.#timer = clock.after(delay, () => {
      this.#delay = undefined;
      this.#backoffMs = Math.min(this.#backoffMs * 2, STEADY_MS);
      this.#askMissing();
      // Compare with half the interval, because a timer may fire a little early.
      if (this.#rechecks && clock.now() - this.#recheckedAt > (STEADY_MS * factor) / 2) this.#recheck();
      this.#schedule();
    });
  }
}

/**
 * Whether we can check a name on this node. Non-BEAM nodes do not answer, and another site's bridge does its own
 * routing.
 */
function canAsk({ isBeam, peerIsBridge }: Connection): boolean {
  return isBeam && !peerIsBridge;
}

function isSamePid(pid: Pid, other: Atom | Pid): boolean {
  return other instanceof Pid && pid.id === other.id && pid.serial === other.serial;
}

function watcher({ localName, localCreation }: Connection): Pid {
  return new Pid(atom(localName), 0, 0, localCreation);
}

let lastNumber = 0;
