// Finds out which dispatchers of Phoenix.PubSub a node lacks. `router/boundary/missing-dispatchers.ts` says
// what becomes of their broadcasts.
//
// A node is asked when its PubSub appears, because it may have connected before it had loaded its code. Only
// a clear answer makes a dispatcher missing. A dispatcher that vanishes later crashes the PubSub's worker,
// whose restart makes us ask again.

import type { Clock } from "@isthmus/wire";
import { within } from "@isthmus/wire/internal";
import { pattern } from "../plan/pattern.ts";
import { CHANNEL_SERVER } from "../plan/pub-subs.ts";
import { hasFunction, MISSING_MS } from "./exported-functions.ts";
import { canAsk, type NodeWatcher } from "./node-watcher.ts";

/**
 * How long broadcasts wait for an answer. After that, the node's last answer counts, or they go as they are.
 */
export const PATIENCE_MS = 2000;
/**
 * Many nodes never have Phoenix, and they lose no broadcast for that. They are rarely asked again, because
 * outside a release, each question makes a node search its whole code path.
 */
const WITHOUT_PHOENIX_MS = 60_000;
const DISPATCH = { function: pattern("dispatch"), arity: 3, isMisspelt: false };

/** What one node has said about each dispatcher, by the module's name. */
export class Dispatchers {
  /** The questions that broadcasts wait for. Each leaves with its answer, or after {@link PATIENCE_MS}. */
  readonly awaited = new Map<string, Promise<void>>();
  readonly #watcher: NodeWatcher;
  readonly #clock: Clock;
  readonly #known = new Map<string, "present" | "missing" | "unknown">();
  #lastList: readonly string[] | undefined;

  constructor(watcher: NodeWatcher, clock: Clock) {
    this.#watcher = watcher;
    this.#clock = clock;
  }

  lacks(module: string): boolean {
    return this.#known.get(module) === "missing";
  }

  /** Asks for each module that the node has not been asked for. Every broadcast calls this. */
  askOnce(modules: readonly string[]): void {
    if (modules === this.#lastList) return;

    this.#lastList = modules;
    for (const module of modules) if (!this.#known.has(module)) this.ask(module);
  }

  ask(module: string): void {
    if (!this.#known.has(module)) this.#known.set(module, "unknown");
    if (this.awaited.has(module) || !canAsk(this.#watcher.connection)) return;

    this.awaited.set(module, this.#awaitAnswer(module));
  }

  async #awaitAnswer(module: string): Promise<void> {
    await within(PATIENCE_MS, this.#lookUp(module), undefined, this.#clock);
    this.awaited.delete(module);
  }

  async #lookUp(module: string): Promise<void> {
    const isPresent = await hasFunction(this.#watcher, { ...DISPATCH, module });
    if (isPresent !== undefined) this.#known.set(module, isPresent ? "present" : "missing");

    this.#watcher.every(this.#pollMs(), this.#poll);
  }

  #pollMs(): number | undefined {
    const unconfirmed = this.#unconfirmed();
    if (unconfirmed.length === 0 || this.#watcher.isOtp === false) return undefined;
    return unconfirmed.length === 1 && this.lacks(CHANNEL_SERVER) ? WITHOUT_PHOENIX_MS : MISSING_MS;
  }

  /** A module can be deployed without a restart. No broadcast waits for these questions. */
  readonly #poll = async (): Promise<void> => {
    await Promise.all(this.#unconfirmed().map((module) => this.#lookUp(module)));
  };

  #unconfirmed(): string[] {
    return [...this.#known.keys()].filter((module) => this.#known.get(module) !== "present");
  }
}
