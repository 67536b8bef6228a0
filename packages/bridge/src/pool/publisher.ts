// Publishes a bridge's offers and its badge in the list of one cluster. Each node sees only the offers that no other
// bridge on that node beats, so callers need no logic of their own to find the best bridges.

import { type HiddenNode, type PgScope, startPg } from "@isthmus/core";
import type { Atom } from "@isthmus/etf";
import { type Clock, silentLogger } from "@isthmus/wire";
import {
  BRIDGES,
  type BridgeState,
  badge,
  entryNumber,
  gradedMember,
  inPool,
  LIST_SCOPE,
  MAX_ENTRY_NUMBER,
  PRECISE,
  poolGroup,
  reserveOf,
} from "./list-terms.ts";
import type { ListedNode } from "./listed-node.ts";
import { nodeView } from "./node-view.ts";
import { type ListEntry, ServiceList } from "./service-list.ts";
import type { Offer } from "./services.ts";
import type { Published } from "./standing.ts";

/** `number` tells the offer's member apart from the members of other offers. */
interface Numbered extends Published {
  readonly number: number;
}

export class Publisher {
  readonly scope: PgScope;
  readonly #node: HiddenNode;
  readonly #pool: string;
  readonly #nodes: ReadonlyMap<Atom, ListedNode>;
  readonly #list: ServiceList;
  #offers = new Map<string, Numbered>();
  /** For each node, the numbers of the offers that it does not see. */
  readonly #withheld = new WeakMap<ListedNode, ReadonlySet<number>>();
  #revision = 0;
  #numbers = 0;

  constructor(node: HiddenNode, pool: string, nodes: ReadonlyMap<Atom, ListedNode>, clock: Clock) {
    this.#node = node;
    this.#pool = pool;
    this.#nodes = nodes;
    // A node is shown nothing until we have decided what to withhold from it.
    const withheldFrom = (peer: Atom): ReadonlySet<number> | undefined => {
      const listed = nodes.get(peer);
      return listed && this.#withheld.get(listed);
    };
    this.scope = startPg(
      nodeView(node, (peer) => withheldFrom(peer) !== undefined),
      {
        scope: LIST_SCOPE,
        hides: (peer, member) => withheldFrom(peer)?.has(entryNumber(member) ?? -1) === true,
        // We do not need to track the groups that the nodes themselves join.
        maxMembersPerNode: 0,
        plainNames: true,
        logger: silentLogger,
        clock,
      },
    );
    this.#list = new ServiceList(node, this.scope);
  }

  get offers(): Published[] {
    return [...this.#offers.values()];
  }

  publish(offers: readonly Offer[], state: Omit<BridgeState, "revision" | "withholds">): void {
    const before = this.#offers;
    const next = this.#revision + 1;
    this.#offers = new Map(
      offers.map((offer) => {
        const known = before.get(offer.key);
        const since = known !== undefined && known.cost === offer.cost ? known.since : next;
        return [offer.key, { ...offer, since, number: known?.number ?? this.#numbers++ % MAX_ENTRY_NUMBER }];
      }),
    );
    const all = [...this.#offers.values()];
    const beatable = all.filter(({ isPublic, cost = 0 }) => isPublic && cost > 0);
    const nodes = [...this.#nodes.values()].filter(({ kind }) => kind === "otp");
    const changed = nodes.filter((node) => this.#withhold(node, beatable, before, state.score));
    if (changed.length > 0 || all.length !== before.size || all.some(({ since }) => since === next))
      this.#revision = next;
    const withholds = nodes.some((node) => this.#withheld.get(node)!.size > 0);
    const member = badge(this.#node, { ...state, withholds, revision: this.#revision });
    this.#list.publish([
      { group: PRECISE },
      ...all.flatMap((offer) => this.#entriesOf(offer)),
      ...(state.isStopping ? [] : [{ group: BRIDGES }]),
      { group: poolGroup(this.#pool), member },
    ]);
    for (const { name } of changed) this.scope.refresh(name);
  }

  close(): void {
    this.#list.close();
  }

  /** Decides which offers a node does not see. @returns whether that has changed */
  #withhold(
    node: ListedNode,
    offers: readonly Numbered[],
    before: ReadonlyMap<string, Numbered>,
    score: number,
  ): boolean {
    const { standing } = node;
    const old = this.#withheld.get(node);
    const wasShown = ({ key, number }: Numbered): boolean =>
      old?.has(number) === false && before.get(key)?.cost !== undefined;
    // Calls to silent nodes can fill our queues, and we then cannot read the answer that we would wait for.
    const givesUp = node.isPaused && node.isOutscored(score);
    // A new offer is withheld until it has been compared. Otherwise a bridge that reaches the standby a moment before
    // the primary would get calls for the standby.
    const isWithheld = (offer: Numbered): boolean =>
      standing.knows(offer)
        ? standing.rivals(offer).length > 0
        : !wasShown(offer) || (offer.isSilent && givesUp);
    const withheld = new Set(offers.filter(isWithheld).map(({ number }) => number));
    if (old?.size === withheld.size && [...old].every((number) => withheld.has(number))) return false;
    // The node gets a full list instead of the changes, because its scope crashes if an unknown member leaves.
    this.scope.freeze(node.name);
    this.#withheld.set(node, withheld);
    return true;
  }

  #entriesOf({ group, cost, isGuest, isPublic, number }: Numbered): ListEntry[] {
    if (cost === undefined) return [];
    const groups = [inPool(this.#pool, group), ...(isPublic ? [group] : [])];
    if (cost === 0 && !isGuest) return groups.map((one) => ({ group: one }));
    const member = gradedMember(this.#node, number, { cost, isGuest });
    const reserves = isPublic && cost > 0 ? groups.map((one) => ({ group: reserveOf(one) })) : [];
    return [...reserves, ...groups.map((one) => ({ group: one, member }))];
  }
}
