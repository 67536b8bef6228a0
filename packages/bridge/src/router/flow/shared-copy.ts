// Reads the body of a message with several receivers only once.
//
// The first receiver's copy is saved, and restored for the others. Each receiver still gets bytes of its own,
// which the policy checks and may edit, and the names in them count against that node's budget. The body is
// read again for a receiver that decodes differently, and when the translation of pids may have changed.

import { runSlice, type Signal } from "@isthmus/core/channel";
import { SIZES } from "@isthmus/core/internal";
import { NameList, tokenEnd } from "@isthmus/etf/internal";
import type { TermTarget } from "@isthmus/etf/raw";
import type { Translator } from "../../identity/translator.ts";
import { CopiedTerm } from "../copied-term.ts";
import { savedCopies, type WalkResult } from "./saved-copies.ts";

/** Saving a copy costs about as much as reading this many bytes. */
const MIN_SPARED_BYTES = 8 * 1024;
/** A body with fewer terms, such as one binary, is read as quickly as it is restored. */
const MIN_TERMS = 64;
/** A larger copy would take too long to restore in one step. */
const MAX_BODY_BYTES = 4 * 1024 * 1024;

/** Returns what the receivers of a message share, or undefined if each of them had better read it. */
export function sharedCopyFor(signal: Signal, receivers: number): SharedCopy | undefined {
  const size = signal.bodyEnd - signal.bodyStart;
  const isWorthwhile = size * (receivers - 1) >= MIN_SPARED_BYTES && size <= MAX_BODY_BYTES;
  return isWorthwhile && hasManyTerms(signal) ? new SharedCopy(receivers) : undefined;
}

/** This decides only how the body is copied. The copier finds out whether it is valid. */
function hasManyTerms({ bytes, bodyStart, bodyEnd }: Signal): boolean {
  let at = bodyStart;
  for (let count = 0; count < MIN_TERMS; count++) {
    at = tokenEnd(bytes, at, bodyEnd);
    if (at < 0 || at >= bodyEnd) return false;
  }
  return true;
}

/** The readings of one message's body, one for each kind of receiver. */
export class SharedCopy {
  #readings: Reading[] = [];
  #receiversLeft: number;

  constructor(receivers: number) {
    this.#receiversLeft = receivers;
  }

  /**
   * Puts the copy for one receiver into `body`. A large body may take several calls, and the calls for all
   * its receivers advance the same reading.
   * @returns whether the copy is complete
   * @throws IsthmusError as {@link CopiedTerm.copy} does
   */
  copyInto(body: CopiedTerm, signal: Signal, target: TermTarget, translator: Translator): boolean {
    let reading = this.#readings.find((one) => one.suits(target));
    if (reading === undefined) {
      reading = new Reading(target);
      this.#readings.push(reading);
    }
    if (!reading.copyInto(body, signal, target, translator)) return false;

    if (--this.#receiversLeft <= 0) {
      for (const one of this.#readings) one.drop();
      this.#readings = [];
    }
    return true;
  }
}

/** One pass over a body. */
interface Walk {
  readonly term: CopiedTerm;
  readonly target: TermTarget;
  readonly names: NameList;
  /** See {@link Translator.version}. */
  readonly version: number | undefined;
}

/** A body as it is copied for all receivers that decode alike. */
class Reading {
  /** The receiver that has asked last. */
  #target: TermTarget;
  /** Set while a large body is being read. */
  #walk: Walk | undefined;
  #savedId = 0;

  constructor(target: TermTarget) {
    this.#target = target;
  }

  suits({ wide, records, atomCache, quickPass, names }: TermTarget): boolean {
    const own = this.#target;
    const decodesAlike = wide === own.wide && records === own.records && atomCache === own.atomCache;
    return decodesAlike && quickPass === own.quickPass && (names === undefined) === (own.names === undefined);
  }

  /** See {@link SharedCopy.copyInto}. */
  copyInto(body: CopiedTerm, signal: Signal, target: TermTarget, translator: Translator): boolean {
    this.#target = target;
    const saved = savedCopies.get(this.#savedId);
    const isCurrent = saved?.version !== undefined && saved.version === translator.version;
    const result = isCurrent ? saved : this.#read(body, signal, translator);
    if (result === undefined) return false;
    if (target.names !== undefined) result.names.countFor(target.names);
    body.restore(result.copy, target);
    return true;
  }

  /** Frees the saved copy. */
  drop(): void {
    savedCopies.delete(this.#savedId);
  }

  /** @returns undefined if the walk is unfinished, or has to start again once a mirror has settled */
  #read(body: CopiedTerm, signal: Signal, translator: Translator): WalkResult | undefined {
    const { bodyStart, bodyEnd } = signal;
    const isLarge = bodyEnd - bodyStart > SIZES.largeTermBytes;
    const walk = this.#walk ?? this.#startWalk(isLarge ? new CopiedTerm(translator) : body, translator);
    const { term, target, names, version } = walk;
    // A walk that throws cannot be continued.
    this.#walk = undefined;

    let isDone = true;
    if (isLarge) isDone = runSlice((units) => term.advance(signal, target, units));
    else term.copy(signal, bodyStart, bodyEnd, target);

    if (translator.unsettled !== undefined) return undefined;
    if (!isDone) {
      this.#walk = walk;
      return undefined;
    }

    const result = { copy: term.save(), names, version };
    this.drop();
    this.#savedId = savedCopies.add(result);
    return result;
  }

  #startWalk(term: CopiedTerm, { version }: Translator): Walk {
    const names = new NameList();
    const recorded = this.#target.names && names.record(() => this.#target.names!);
    return { term, target: { ...this.#target, names: recorded }, names, version };
  }
}
