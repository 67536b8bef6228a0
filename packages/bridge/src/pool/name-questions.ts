// A site cannot list all the names that its patterns export. So it lists the patterns, and the calling site
// asks about each matching name that its routes track. Questions and answers are groups in the two lists (see
// `site-list.ts`), and an answer is kept up to date for as long as its question stays.

import { type Atom, atom, type Term, Tuple } from "@isthmus/etf";
import { internWeakly, isBytes } from "@isthmus/etf/internal";
import type { Clock } from "@isthmus/wire";
import { MAX_NAME } from "../plan/pattern.ts";
import type { Router } from "../router/router.ts";
import { bridgeGroup, LIST_SCOPE } from "./list-terms.ts";
import type { ListEntry } from "./service-list.ts";

/** How long signals wait for an answer. After that, the name counts as served. */
const ANSWER_MS = 1000;
/** The other site chooses the names, and each one is polled on our nodes. Further names count as served. */
const MAX_QUESTIONS = 2000;

/** A bridge of 0.13.0 reads our patterns, and asks its questions, only if we list this group. */
export const LISTS_PATTERNS: Term = bridgeGroup("patterns");

export function nameGroup(kind: "asks" | "has" | "lacks", name: Atom): Term {
  return bridgeGroup(kind, Buffer.from(name.text));
}

/** The text in a question, or in `{isthmus, pattern, Pattern, Cluster}`. */
export function textOf(kind: "asks" | "pattern", group: Term): string | undefined {
  const [scope, label, bytes] = group instanceof Tuple ? group.elements : [];
  const text =
    scope === LIST_SCOPE && label === atom(kind) && isBytes(bytes) && Buffer.from(bytes).toString();
  return text !== false && text.length <= MAX_NAME ? text : undefined;
}

/** Answers the questions among the groups that another site lists. */
export function answersTo(site: Router, groups: readonly Term[]): ListEntry[] {
  const names = groups
    .flatMap((group) => textOf("asks", group) ?? [])
    .slice(0, MAX_QUESTIONS)
    .map((text) => internWeakly(text));
  const [source] = site.connectionsOf(site.node);
  return Array.from(site.routes.statesOf(names, source), ([name, state]) => ({
    group: nameGroup(state === "missing" ? "lacks" : "has", name),
    silent: state === "silent",
  }));
}

interface Wait {
  /** Undefined once the answer has taken too long. */
  until: Promise<void> | undefined;
  end(): void;
}

/** The questions whose answers some signals wait for. */
export class OpenQuestions {
  readonly #clock: Clock;
  readonly #waits = new Map<Atom, Wait>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @returns a promise until the question has been answered, or has been open for too long */
  wait(name: Atom): Promise<void> | undefined {
    const known = this.#waits.get(name);
    if (known !== undefined) return known.until;

    const wait: Wait = { until: undefined, end: () => undefined };
    wait.until = new Promise((resolve) => {
      const timer = this.#clock.after(ANSWER_MS, () => wait.end());
      wait.end = () => {
        timer.cancel();
        wait.until = undefined;
        resolve();
      };
    });
    this.#waits.set(name, wait);
    return wait.until;
  }

  /** Ends the waits for all other names. */
  keep(isOpen: (name: Atom) => boolean): void {
    for (const [name, wait] of this.#waits) {
      if (isOpen(name)) continue;
      this.#waits.delete(name);
      wait.end();
    }
  }
}
