import { etfError } from "../errors.ts";
import type { Term } from "../term.ts";
import type { Atom } from "./atom.ts";
import { defineTerms } from "./define-terms.ts";
import { checkU32, type Pid } from "./identifiers.ts";

/** The fields of NEW_FUN_EXT. */
export interface FunFields {
  /** The number of arguments, from 0 to 255. */
  readonly arity: number;
  /** The 16-byte MD5 hash of the module's code. */
  readonly uniq: Buffer;
  /** The fun's index within its module, an unsigned 32-bit integer. */
  readonly index: number;
  readonly module: Atom;
  /** The index in the older fun format, a signed 32-bit integer. */
  readonly oldIndex: number;
  /** The hash of the code in the older fun format, a signed 32-bit integer. */
  readonly oldUniq: number;
  /** The process that created the fun. */
  readonly creator: Pid;
  /** The captured values. */
  readonly free: readonly Term[];
}

/** A closure (`fun(X) -> ... end`). You can inspect it and send it back, but not call it. */
export class Fun implements FunFields {
  declare readonly kind: "fun";
  readonly arity: number;
  readonly uniq: Buffer;
  readonly index: number;
  readonly module: Atom;
  readonly oldIndex: number;
  readonly oldUniq: number;
  readonly creator: Pid;
  readonly free: readonly Term[];

  /** @throws IsthmusError `ETF_UNREPRESENTABLE` */
  constructor(fields: FunFields) {
    checkU32(fields.index, "The index of a fun");
    if (
      !Number.isInteger(fields.arity) ||
      fields.arity < 0 ||
      fields.arity > 255 ||
      fields.uniq.length !== 16 ||
      (fields.oldIndex | 0) !== fields.oldIndex ||
      (fields.oldUniq | 0) !== fields.oldUniq
    ) {
      throw etfError(
        "ETF_UNREPRESENTABLE",
        "A field passed to new Fun() is invalid. arity must be from 0 to 255, uniq must be 16 bytes long, and oldIndex and oldUniq must be 32-bit integers.",
      );
    }
    this.arity = fields.arity;
    this.uniq = fields.uniq;
    this.index = fields.index;
    this.module = fields.module;
    this.oldIndex = fields.oldIndex;
    this.oldUniq = fields.oldUniq;
    this.creator = fields.creator;
    this.free = fields.free;
  }
}

/**
 * A reference to an exported function: `fun Module:Function/Arity` in Erlang, or `&Module.function/arity` in
 * Elixir.
 */
export class ExportFun {
  declare readonly kind: "export";
  readonly module: Atom;
  readonly function: Atom;
  /** From 0 to 255. A larger arity crashes OTP 27. */
  readonly arity: number;

  /** @throws IsthmusError `ETF_UNREPRESENTABLE` */
  constructor(module: Atom, name: Atom, arity: number) {
    if (!Number.isInteger(arity) || arity < 0 || arity > 255) {
      throw etfError(
        "ETF_UNREPRESENTABLE",
        `The arity of a fun is ${arity}, but must be an integer from 0 to 255.`,
      );
    }
    this.module = module;
    this.function = name;
    this.arity = arity;
  }
}

defineTerms({ fun: Fun, export: ExportFun });
