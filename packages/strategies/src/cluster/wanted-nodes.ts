// Decides which nodes to dial, keep and disconnect, based on the results ("answers") that a topology's
// strategy reports.
//
// A new node is dialed immediately. A missing node is handled with more care, because a broken discovery
// source looks just like a shrinking cluster. With `removal: when_lost`, a partial answer is merged with the
// recently listed nodes. With any other `removal` setting, an answer that omits suspiciously many nodes must
// be confirmed first (see ShrinkGuard). The topology's `removal` setting then applies to the nodes that are
// still missing.

import { isDeepStrictEqual } from "node:util";
import type { Clock, Timer } from "@isthmus/wire";
import type { ConnectionOwner, Connections } from "./connections.ts";

/**
 * What happens to a connected node that discovery no longer lists. Such a node is never redialed.
 * - `when_lost`: the connection stays open, and the node is remembered until it disconnects.
 * - `immediately`: the node is disconnected.
 * - `never`: the connection stays open, even when the topology is removed.
 * - `graceMs`: the node is disconnected after that many milliseconds, unless discovery lists it again.
 */
export type Removal = "when_lost" | "immediately" | "never" | { readonly graceMs: number };

/** When and how to remove nodes that discovery no longer lists. */
export interface RemovalRules {
  readonly removal: Removal;
  readonly guard: ShrinkGuardOptions;
}

/** Callbacks through which {@link WantedNodes} reports its decisions. */
export interface WantedNodesEvents {
  /** Called before nodes are dialed or disconnected. */
  changed(nodes: readonly string[], added: readonly string[], removed: readonly string[]): void;
  held(kept: readonly string[], answers: number): void;
}

export interface WantedNodesOptions {
  readonly connections: Connections;
  readonly owner: ConnectionOwner;
  readonly rules: RemovalRules;
  readonly clock: Clock;
  readonly events: WantedNodesEvents;
}

/**
 * A partial discovery result may omit running nodes. So we keep dialing a node for this long after it was
 * last listed.
 */
const PARTIAL_MS = 60_000;

/**
 * Tracks the nodes that one topology should be connected to, from its discovery results and removal rules.
 */
export class WantedNodes {
  readonly #options: WantedNodesOptions;
  #rules: RemovalRules;
  #guard: ShrinkGuard;
  #wanted: ReadonlySet<string> = new Set();
  #kept: readonly string[] = [];
  #confirmation: Timer | undefined;
  /**
   * Connected nodes that discovery no longer lists. Each maps to its grace period timer, or to undefined if
   * it has no deadline.
   */
  readonly #leaving = new Map<string, Timer | undefined>();
  /** When discovery last listed each node. A result that is not partial resets this map. */
  readonly #listedAt = new Map<string, number>();
  /**
   * The time at which the strategy was replaced. It is cleared once the nodes that only the old strategy
   * listed have been released.
   */
  #replacedAt: number | undefined;
  /** Whether the new strategy has a fixed list of nodes, so that even an empty result can be trusted. */
  #isFixed = false;
  /** The last partial answer since the strategy was replaced. */
  #last: ReadonlySet<string> | undefined;

  constructor(options: WantedNodesOptions) {
    this.#options = options;
    this.#rules = options.rules;
    this.#guard = new ShrinkGuard(options.rules.guard);
  }

  /** The nodes to keep connected, excluding our own node. */
  get wanted(): ReadonlySet<string> {
    return this.#wanted;
  }

  /**
   * Nodes that the last discovery answer omitted, but that we keep until later answers confirm that they are
   * gone.
   */
  get kept(): readonly string[] {
    return this.#kept;
  }

  /** Connected nodes that discovery no longer lists. */
  get leaving(): readonly string[] {
    return [...this.#leaving.keys()];
  }

  /**
   * Handles an answer from discovery.
   * @param isPartial whether the answer may leave out some nodes
   */
  answered(nodes: readonly string[], isPartial = false): void {
    const answer = new Set(nodes);
    answer.delete(this.#options.connections.hooks.self);
    this.#cancelConfirmation();
    const isTrusted = this.#rules.removal === "when_lost";
    if (this.#replacedAt !== undefined && isPartial) {
      // If the new strategy's partial result has changed, a missing node may still appear in a later result.
      // So restart the wait before missing nodes are removed.
      if (!isDeepStrictEqual(answer, this.#last)) this.#replacedAt = this.#options.clock.now();
      this.#last = new Set(answer);
    }
    if (!isPartial) this.#listedAt.clear();
    if (isTrusted) this.#addKnown(answer);
    const trusted = { nodes: answer, kept: [], answers: 0 };
    const verdict = isTrusted ? trusted : this.#guard.check(this.#wanted, answer);
    this.#apply(verdict);
    if (verdict.kept.length > 0) {
      this.#options.events.held(verdict.kept, verdict.answers);
      this.#confirmation = this.#options.clock.after(this.#guard.confirmMs, () => {
        this.#guard.reset();
        this.#apply(trusted);
      });
      return;
    }
    // A partial result counts as complete once it has stayed the same for PARTIAL_MS.
    const sureAt = (this.#replacedAt ?? Number.POSITIVE_INFINITY) + (isPartial ? PARTIAL_MS : 0);
    if ((answer.size > 0 || this.#isFixed) && this.#options.clock.now() >= sureAt) this.#releaseLeaving();
  }

  /**
   * Handles a failure of discovery. All nodes are kept, and any removal that was waiting for confirmation is
   * cancelled.
   * @param isEmpty whether discovery failed by finding no nodes. With `removal: when_lost`, disconnected
   * nodes are then forgotten after `PARTIAL_MS`.
   */
  failed(isEmpty = false): void {
    if (isEmpty && this.#rules.removal === "when_lost" && this.#replacedAt === undefined)
      this.answered([], true);
    this.#cancelConfirmation();
    this.#guard.reset();
  }

  /** Releases a disconnected node that was kept only until its connection closed. */
  lost(node: string): void {
    if (!this.#leaving.has(node) || this.#leaving.get(node) !== undefined) return;
    this.#leaving.delete(node);
    this.#options.connections.release(node, this.#options.owner, false);
  }

  /**
   * Switches to a new strategy and new removal rules. Grace periods that have already started keep running.
   */
  replace(rules: RemovalRules, isFixed = false): void {
    this.#cancelConfirmation();
    this.#isFixed = isFixed;
    this.#replacedAt = this.#options.clock.now();
    this.#listedAt.clear();
    this.#rules = rules;
    this.#guard = new ShrinkGuard(rules.guard);
  }

  /** Removes every node according to the `removal` setting. */
  clear(): void {
    this.#cancelConfirmation();
    this.#apply({ nodes: new Set(), kept: [], answers: 0 });
    this.#releaseLeaving();
  }

  /** Cancels all timers, so that no more nodes are disconnected. */
  stop(): void {
    this.#cancelConfirmation();
    for (const timer of this.#leaving.values()) timer?.cancel();
    this.#leaving.clear();
  }

  #cancelConfirmation(): void {
    this.#confirmation?.cancel();
    this.#confirmation = undefined;
  }

  /**
   * Completes a partial result with the nodes from earlier results that are still connected or were listed
   * recently.
   */
  #addKnown(answer: Set<string>): void {
    const { connections, clock } = this.#options;
    const now = clock.now();
    for (const node of answer) this.#listedAt.set(node, now);
    for (const [node, at] of this.#listedAt) {
      if (now - at < PARTIAL_MS || connections.up.has(node)) answer.add(node);
      else this.#listedAt.delete(node);
    }
  }

  /**
   * Disconnects the unlisted nodes that `removal: when_lost` has kept connected. Called when the strategy
   * that found them is replaced or removed.
   */
  #releaseLeaving(): void {
    const { connections, owner } = this.#options;
    this.#replacedAt = undefined;
    for (const [node, timer] of this.#leaving) {
      if (timer !== undefined) continue;
      this.#leaving.delete(node);
      connections.release(node, owner, this.#rules.removal !== "never");
    }
  }

  #apply({ nodes, kept }: Verdict): void {
    const { connections, owner, events } = this.#options;
    const previous = this.#wanted;
    this.#wanted = nodes;
    this.#kept = kept;
    const added = [...nodes].filter((node) => !previous.has(node));
    const removed = [...previous].filter((node) => !nodes.has(node));
    if (added.length === 0 && removed.length === 0) return;
    events.changed([...nodes], added, removed);
    for (const node of removed) this.#remove(node);
    for (const node of added) {
      this.#leaving.get(node)?.cancel();
      this.#leaving.delete(node);
    }
    connections.claim(added, owner);
  }

  #remove(node: string): void {
    const { connections, owner, clock } = this.#options;
    const { removal } = this.#rules;
    if (removal === "when_lost" && connections.up.has(node)) {
      this.#leaving.set(node, undefined);
      connections.keep(node, owner);
      void connections.check(node, owner);
      return;
    }
    if (typeof removal === "string") {
      connections.release(node, owner, removal === "immediately");
      return;
    }
    connections.keep(node, owner);
    const timer = clock.after(removal.graceMs, () => {
      this.#leaving.delete(node);
      connections.release(node, owner, true);
    });
    this.#leaving.set(node, timer);
  }
}

/**
 * Decides when a discovery answer omits so many nodes that it must be confirmed before those nodes are
 * removed.
 */
export interface ShrinkGuardOptions {
  /**
   * An answer that lists fewer nodes than this, not counting our own, is suspicious. Set this option to 0 to
   * trust an empty answer.
   * @default 1, so only an empty answer is suspicious
   */
  readonly minimumNodes?: number | undefined;
  /**
   * An answer that omits more than this fraction of the known nodes is suspicious.
   * @default 1, which turns this check off
   */
  readonly maximumRemovalFraction?: number | undefined;
  /**
   * The missing nodes are removed after this many suspicious answers in a row. Set this option to 1 to trust
   * every answer immediately.
   * @default 3
   */
  readonly confirmations?: number | undefined;
  /**
   * A suspicious answer is also trusted if no newer answer arrives within this many milliseconds.
   * @default 30000
   */
  readonly confirmMs?: number | undefined;
}

/** The result of checking a discovery answer with {@link ShrinkGuard}. */
export interface Verdict {
  /** The nodes in the answer, plus the nodes in `kept`. */
  readonly nodes: ReadonlySet<string>;
  /** Nodes that the answer no longer lists. We keep them until later answers confirm that they are gone. */
  readonly kept: readonly string[];
  /** The number of suspicious answers in a row, including this one. It is 0 if the answer is trusted. */
  readonly answers: number;
}

/** Detects discovery answers that omit so many nodes that the discovery source is probably broken. */
class ShrinkGuard {
  readonly #minimum: number;
  readonly #fraction: number;
  readonly #confirmations: number;
  readonly confirmMs: number;
  #answers = 0;

  constructor(options: ShrinkGuardOptions = {}) {
    this.#minimum = options.minimumNodes ?? 1;
    this.#fraction = options.maximumRemovalFraction ?? 1;
    this.#confirmations = options.confirmations ?? 3;
    this.confirmMs = options.confirmMs ?? 30_000;
  }

  check(known: ReadonlySet<string>, answer: ReadonlySet<string>): Verdict {
    const missing = [...known].filter((node) => !answer.has(node));
    const suspicious =
      missing.length > 0 && (answer.size < this.#minimum || missing.length > this.#fraction * known.size);
    if (!suspicious || ++this.#answers >= this.#confirmations) {
      this.reset();
      return { nodes: answer, kept: [], answers: 0 };
    }
    return { nodes: new Set([...answer, ...missing]), kept: missing, answers: this.#answers };
  }

  /** Restarts the count of suspicious answers. */
  reset(): void {
    this.#answers = 0;
  }
}
