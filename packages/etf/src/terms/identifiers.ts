import { etfError } from "../errors.ts";
import type { Atom } from "./atom.ts";
import { defineTerms } from "./define-terms.ts";

const MAX_U32 = 0xffff_ffff;

/** @throws IsthmusError `ETF_UNREPRESENTABLE` when `value` does not fit an unsigned 32-bit field */
export function checkU32(value: number, what: string): void {
  if (value >>> 0 !== value) {
    throw etfError(
      "ETF_UNREPRESENTABLE",
      `${what} is ${value}, but must be an integer from 0 to ${MAX_U32}.`,
    );
  }
}

/** A process identifier. Its `id`, `serial` and `creation` are unsigned 32-bit integers. */
export class Pid {
  declare readonly kind: "pid";
  readonly node: Atom;
  readonly id: number;
  readonly serial: number;
  /**
   * Tells apart different runs of a node with the same name. It changes each time the node starts, and is 0
   * if unknown.
   */
  readonly creation: number;

  /** @throws IsthmusError `ETF_UNREPRESENTABLE` for a number out of range */
  constructor(node: Atom, id: number, serial: number, creation: number) {
    checkU32(id, "The id of a pid");
    checkU32(serial, "The serial of a pid");
    checkU32(creation, "The creation of a pid");
    this.node = node;
    this.id = id;
    this.serial = serial;
    this.creation = creation;
  }
}

const MAX_U64 = (1n << 64n) - 1n;

/** A port identifier. */
export class Port {
  declare readonly kind: "port";
  readonly node: Atom;
  /** An unsigned 64-bit integer. Before OTP 24, it had only 28 bits. */
  readonly id: bigint;
  /** Identifies one run of the node. See {@link Pid.creation}. */
  readonly creation: number;

  /** @throws IsthmusError `ETF_UNREPRESENTABLE` for a number out of range */
  constructor(node: Atom, id: bigint, creation: number) {
    if (id < 0n || id > MAX_U64) {
      throw etfError("ETF_UNREPRESENTABLE", `The id of a port is ${id}, but must be from 0 to ${MAX_U64}.`);
    }
    checkU32(creation, "The creation of a port");
    this.node = node;
    this.id = id;
    this.creation = creation;
  }
}

/**
 * A reference has one to five 32-bit words. An empty reference is not allowed, because a BEAM misreads it.
 */
export const MAX_REFERENCE_WORDS = 5;

/**
 * A reference, such as the result of `make_ref/0`. Monitors and process aliases are also identified by
 * references.
 */
export class Reference {
  declare readonly kind: "reference";
  readonly node: Atom;
  /** Identifies one run of the node. See {@link Pid.creation}. */
  readonly creation: number;
  /**
   * One to five unsigned 32-bit words, in the order in which they are encoded. `ref_to_list/1` prints them in
   * reverse.
   */
  readonly words: readonly number[];

  /** @throws IsthmusError `ETF_UNREPRESENTABLE` for a number out of range */
  constructor(node: Atom, creation: number, words: readonly number[]) {
    checkU32(creation, "The creation of a reference");
    if (words.length < 1 || words.length > MAX_REFERENCE_WORDS) {
      throw etfError(
        "ETF_UNREPRESENTABLE",
        `A reference needs 1 to ${MAX_REFERENCE_WORDS} words, not ${words.length}.`,
      );
    }
    for (let i = 0; i < words.length; i++) checkU32(words[i] as number, "A word of a reference");
    this.node = node;
    this.creation = creation;
    this.words = words;
  }
}

defineTerms({ pid: Pid, port: Port, reference: Reference });
