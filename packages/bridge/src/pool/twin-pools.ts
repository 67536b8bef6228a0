// A pool's name is part of its seats' names. So while a rollout changes `pool.name`, the bridges of the two
// names would each win a seat, and every broadcast would cross twice. We call two pools twins if they forward
// the same groups and topics to the same nodes. Of two twins, only one announces its groups to a node.
//
// Equal files do not prove that, because a cluster's name may stand for other nodes in each of them, and a
// pool that waited for the wrong one would lose all broadcasts. So we ask each bridge of another pool whether
// it reaches our receivers. Bridges are not connected to each other, so the node asks for us.

import { createHash } from "node:crypto";
import { Atom, atom, type Term, Tuple, tuple } from "@isthmus/etf";
import { isBytes } from "@isthmus/etf/internal";
import type { Clock } from "@isthmus/wire";
import type { NodeWatcher } from "../health/node-watcher.ts";
import type { GroupOptions } from "../plan/options.ts";
import { DUPLICATE_CHECK } from "../plan/reserved-names.ts";
import { seatName } from "../plan/seat-name.ts";
import { PRECISE, poolGroup } from "./list-terms.ts";
import { call, hiddenNodes, membersOf } from "./node-questions.ts";

const ASK_MS = 500;
/** An answer serves all nodes for this long, unless our receivers change. */
const FRESH_MS = 1000;
/**
 * A twin may lack one of our receivers, or fail to answer, for this long. Bridges find a new node at
 * different times. After that we forward too, because a duplicate is better than a loss.
 */
const GRACE_MS = 5000;
/** A twin asks through a node, so this must outlast the pause of a node that a stop waits for. */
const AWAITED_MS = 15_000;
/** A node can list any number of fake bridges. */
const MAX_BRIDGES = 64;
const HASH_LENGTH = 16;
/** The most receivers that are compared. Any node can send a question. */
const MAX_RECEIVERS = 10_000;

/** How many of the asker's receivers a bridge reaches. */
const [ALL, SOME, NONE] = [atom("all"), atom("some"), atom("none")];

/** One set of groups, as one pool forwards it. */
export interface TwinPoolsContext {
  readonly pool: string;
  readonly self: Atom;
  readonly to: string;
  readonly scope: string;
  readonly clock: Clock;
  /** The {@link hashOfEntries} that we forward. */
  entries(): string;
  /** The nodes that get the broadcasts, each with its name and creation. */
  receivers(): readonly string[];
}

export interface Twin {
  readonly pool: string;
  /** The name of its seat. */
  readonly name: Atom;
}

interface Asked {
  readonly at: number;
  readonly receivers: string;
  readonly twin: Promise<TwinState | undefined>;
}

interface TwinState {
  readonly pool: string;
  /** Since when it has not confirmed that it reaches all our receivers. */
  readonly doubtedSince: number | undefined;
}

/** Finds the twins of our pool for one set of groups, and answers their questions. */
export class TwinPools {
  readonly #context: TwinPoolsContext;
  readonly #asked = new Map<Atom, Asked>();
  #awaitedUntil = -Infinity;

  constructor(context: TwinPoolsContext) {
    this.#context = context;
  }

  /** Call this when a reload may have changed what we forward. */
  forgetAnswers(): void {
    this.#asked.clear();
  }

  /** Whether a twin has recently asked, and so would take over from us. */
  get isAwaited(): boolean {
    return this.#context.clock.now() < this.#awaitedUntil;
  }

  /** The twins that a node lists. It rejects if the node gives no answer. */
  async on(node: NodeWatcher): Promise<Twin[]> {
    const { pool, self, to, scope } = this.#context;
    const [bridges = [], own = [], hidden] = await Promise.all([
      membersOf(node, PRECISE),
      membersOf(node, poolGroup(pool)),
      hiddenNodes(node),
    ]);
    const isForeign = (name: Atom): boolean =>
      name !== self && hidden.includes(name) && !own.some((member) => member.node === name);
    const foreign = [...new Set(bridges.map((member) => member.node))].filter(isForeign);
    if (foreign.length === 0) return [];

    const receivers = this.#receivers().join("");
    const states = await Promise.all(
      foreign.slice(0, MAX_BRIDGES).map((bridge) => this.#ask(node, bridge, receivers)),
    );
    const now = this.#context.clock.now();
    const isTwin = ({ doubtedSince = now }: TwinState): boolean => now - doubtedSince < GRACE_MS;
    const pools = new Set(
      states.flatMap((state) => (state !== undefined && isTwin(state) ? state.pool : [])),
    );
    return Array.from(pools, (twin) => ({ pool: twin, name: seatName(twin, to, scope) }));
  }

  /** Whether we must leave a node to one of its twins for now. It rejects if the node gives no answer. */
  async mustYield(node: NodeWatcher, twins: readonly Twin[]): Promise<boolean> {
    // Without receivers we cannot tell a twin from another pool, but waiting loses nothing either.
    if (twins.length > 0 && this.#context.receivers().length === 0) return true;
    const holders = await Promise.all(twins.map(({ name }) => call(node, "erlang", "whereis", name)));
    return holders.some((holder) => holder.kind !== "value" || !(holder.value instanceof Atom));
  }

  /**
   * Answers a bridge of another pool.
   * @returns undefined if it forwards something else
   */
  answer(entries: string, receivers: string): Term | undefined {
    const { pool, clock } = this.#context;
    if (entries !== this.#context.entries()) return undefined;

    const own = new Set(this.#receivers());
    const count = Math.ceil(receivers.length / HASH_LENGTH);
    if (count > MAX_RECEIVERS) return undefined;
    const hashes = Array.from({ length: count }, (_, i) =>
      receivers.slice(HASH_LENGTH * i, HASH_LENGTH * (i + 1)),
    );
    const shared = hashes.filter((hash) => own.has(hash)).length;

    if (shared > 0) this.#awaitedUntil = clock.now() + AWAITED_MS;
    return tuple(Buffer.from(pool), shared === count ? ALL : shared > 0 ? SOME : NONE);
  }

  #receivers(): string[] {
    return this.#context.receivers().map(hashOf).sort();
  }

  #ask(node: NodeWatcher, bridge: Atom, receivers: string): Promise<TwinState | undefined> {
    const now = this.#context.clock.now();
    const last = this.#asked.get(bridge);
    if (last?.receivers === receivers && now - last.at < FRESH_MS) return last.twin;

    for (const [other, { at }] of this.#asked) if (now - at > GRACE_MS) this.#asked.delete(other);
    const twin = this.#judge(node, bridge, receivers, this.#asked.get(bridge)?.twin);
    this.#asked.set(bridge, { at: now, receivers, twin });
    return twin;
  }

  /** @returns undefined if the bridge forwards something else, or to other nodes */
  async #judge(
    node: NodeWatcher,
    bridge: Atom,
    receivers: string,
    earlier: Promise<TwinState | undefined> | undefined,
  ): Promise<TwinState | undefined> {
    const { pool, to, scope, clock } = this.#context;
    const question = tuple(
      ...[scope, to, pool, this.#context.entries(), receivers].map((text) => Buffer.from(text)),
    );
    const answer = await node.ask("gen_server", "call", [tuple(DUPLICATE_CHECK, bridge), question, ASK_MS]);
    const before = await earlier;
    const doubtedSince = before?.doubtedSince ?? clock.now();
    if (answer.kind !== "value") return before && { pool: before.pool, doubtedSince };

    const [name, reach] = answer.value instanceof Tuple ? answer.value.elements : [];
    if (!isBytes(name) || (reach !== ALL && reach !== SOME)) return undefined;
    return { pool: Buffer.from(name).toString(), doubtedSince: reach === ALL ? undefined : doubtedSince };
  }
}

/** Equal for entries of `groups` that let the same messages cross. */
export function hashOfEntries(entries: readonly GroupOptions[]): string {
  const texts = entries.map((entry) => {
    const { groups, topics, exceptTopics, dispatchers, operations, structs, maxBytes, rate } = entry;
    const lists = [groups, topics, exceptTopics, dispatchers, operations, structs];
    return JSON.stringify([...lists.map((list) => list?.toSorted()), maxBytes, rate?.perSecond, rate?.burst]);
  });
  return hashOf(texts.sort().join());
}

function hashOf(text: string): string {
  return createHash("sha256").update(text).digest("hex").slice(0, HASH_LENGTH);
}
