import type { Atom } from "./terms/atom.ts";
import type { ImproperList, NativeRecord, Tuple } from "./terms/containers.ts";
import type { ExportFun, Fun } from "./terms/funs.ts";
import type { Pid, Port, Reference } from "./terms/identifiers.ts";
import type { BitString, Float, LocalTerm } from "./terms/scalars.ts";
import type { TermMap } from "./terms/term-map.ts";

/**
 * An Erlang term in JavaScript, without loss of information:
 *
 * | Erlang | here |
 * |---|---|
 * | integer | `number` if it is a safe integer, otherwise `bigint` |
 * | float | `number` when it has a fraction, {@link Float} when whole (`1.0`, `-0.0`, `1.0e300`) |
 * | `true`, `false` | `boolean` |
 * | other atoms | {@link Atom}, interned: compare with `===` |
 * | binary | `Uint8Array`, decoded as `Buffer`; a `string` encodes as its UTF-8 bytes |
 * | bit string | {@link BitString} |
 * | list, charlist | array, or {@link ImproperList} if the tail is not `[]` |
 * | tuple | {@link Tuple} |
 * | map | {@link TermMap}; a JavaScript `Map` can also be encoded |
 * | pid, port, reference | {@link Pid}, {@link Port}, {@link Reference} |
 * | fun | {@link ExportFun} (`fun m:f/a`), {@link Fun} (closure) |
 * | native record (OTP 29) | {@link NativeRecord} |
 * | `term_to_binary(T, [local])` | {@link LocalTerm}, opaque |
 */
export type Term =
  | number
  | bigint
  | boolean
  | string
  | Atom
  | Float
  | Uint8Array
  | BitString
  | readonly Term[]
  | ImproperList
  | Tuple
  | TermMap
  | ReadonlyMap<Term, Term>
  | Pid
  | Port
  | Reference
  | Fun
  | ExportFun
  | NativeRecord
  | LocalTerm;
