import type { TermWriter } from "../encode/term-writer.ts";
import { etfError } from "../errors.ts";
import { type Atom, atom, atomWire } from "../terms/atom.ts";
import type { KnownNames } from "./known-names.ts";

/** Values of {@link RawIdentifier.kind}. */
export const IDENTIFIER = Object.freeze({ PID: 0, PORT: 1, REFERENCE: 2 });
const NAMES = ["pid", "port", "reference"];

const NO_NODE = /* @__PURE__ */ atom("nonode@nohost");

/**
 * The fields of a pid, port or reference. The copier reuses a single instance, which the translator modifies
 * in place.
 */
export class RawIdentifier {
  /** One of {@link IDENTIFIER}. */
  kind: number = IDENTIFIER.PID;
  node: Atom = NO_NODE;
  /** An unsigned 32-bit integer, like the ID fields below. */
  creation = 0;
  /** A pid's ID, the upper half of a port's number, or the second word of a reference. */
  high = 0;
  /** A pid's serial, the lower half of a port's number, or the third word of a reference. */
  low = 0;
  /** First word of a reference, otherwise 0. */
  first = 0;
  /** Fourth word of a reference, otherwise 0. */
  fourth = 0;
  /** Fifth word of a reference, otherwise 0. */
  fifth = 0;
  /**
   * The number of words: 3 to 5 for a reference, and otherwise 0. Shorter references are padded with zeros,
   * which a BEAM treats as the same reference.
   */
  words = 0;
  /**
   * Whether a reference arrived with fewer than three words and was padded. AtomVM expects to get its references back with
   * two words, so a translator sets `words` to 2 when it sends one back.
   */
  isPadded = false;
  /** Set by a translator that had to record a new node. An incremental copy counts this as expensive work. */
  isNew = false;
}

/** Translates the identifiers in a copy. */
export interface IdentifierTranslator {
  /** Modifies `identifier` in place if it needs translating. If this method throws, the copy fails. */
  translate(identifier: RawIdentifier): void;
}

/**
 * Describes which terms a receiver can decode. A BEAM closes the connection if it receives any other term.
 */
export interface TermTarget {
  /** The receiver's node name, for error messages. */
  readonly node: Atom;
  /**
   * Whether the receiver supports 64-bit pids and ports (the V4_NC flag). Every BEAM since OTP 24 does, but some other
   * implementations do not.
   */
  readonly wide: boolean;
  /**
   * Whether the receiver supports native records (the NATIVE_RECORDS flag, since OTP 29). If not, they are copied as
   * tuples.
   */
  readonly records: boolean;
  /**
   * DIST_HDR_ATOM_CACHE: the receiver has an atom cache, so a copy may refer to atoms by their index in the
   * output's `atomReferences`.
   */
  readonly atomCache?: boolean;
  /**
   * The atoms and functions that the receiver already knows. New ones count against the sender's limit. Node names are not
   * counted here, because the translator handles them.
   */
  readonly names?: KnownNames | undefined;
}

// The largest identifiers that a node without the V4_NC flag can decode.
const SHORT_ID = 2 ** 15;
const SHORT_SERIAL = 2 ** 13;
const SHORT_PORT = 2 ** 28;
const SHORT_WORDS = 3;

/**
 * Appends `identifier` in a format that `target` can read.
 * @throws IsthmusError `ETF_UNREPRESENTABLE` when its numbers are too large
 */
export function writeIdentifier(out: TermWriter, identifier: RawIdentifier, target: TermTarget): void {
  if (!target.wide && !isShort(identifier))
    throw undecodable(`a ${NAMES[identifier.kind]} with numbers this large`, target);
  const { kind, node } = identifier;
  const number = out.atomReferences?.refer(node) ?? -1;
  const wire = atomWire(node);
  const length = wire.length;
  out.ensure(length + 27);
  const bytes = out.bytes;
  let at = out.position;
  if (kind === IDENTIFIER.PID) {
    bytes[at++] = 88; // NEW_PID_EXT
  } else if (kind === IDENTIFIER.PORT) {
    bytes[at++] = target.wide ? 120 : 89; // V4_PORT_EXT, NEW_PORT_EXT
  } else {
    bytes[at++] = 90; // NEWER_REFERENCE_EXT
    bytes[at++] = 0;
    bytes[at++] = identifier.words;
  }
  if (number >= 0) {
    bytes[at++] = 82; // ATOM_CACHE_REF
    bytes[at++] = number;
  } else for (let i = 0; i < length; i++) bytes[at++] = wire[i] as number;
  if (kind === IDENTIFIER.REFERENCE) {
    at = putU32(bytes, at, identifier.creation);
    at = putU32(bytes, at, identifier.first);
    at = putU32(bytes, at, identifier.high);
    if (identifier.words > 2) at = putU32(bytes, at, identifier.low);
    if (identifier.words > 3) at = putU32(bytes, at, identifier.fourth);
    if (identifier.words > 4) at = putU32(bytes, at, identifier.fifth);
  } else {
    if (kind === IDENTIFIER.PID || target.wide) at = putU32(bytes, at, identifier.high);
    at = putU32(bytes, at, identifier.low);
    at = putU32(bytes, at, identifier.creation);
  }
  out.position = at;
}

function isShort({ kind, high, low, words }: RawIdentifier): boolean {
  if (kind === IDENTIFIER.PID) return high < SHORT_ID && low < SHORT_SERIAL;
  return kind === IDENTIFIER.PORT ? high === 0 && low < SHORT_PORT : words <= SHORT_WORDS;
}

/**
 * The error for a valid term that `target` cannot decode. The message leaves out the offset, so that repeated
 * errors produce identical log lines.
 */
export function undecodable(what: string, target: TermTarget, offset?: number): Error {
  return etfError(
    "ETF_UNREPRESENTABLE",
    `${target.node.text} cannot decode ${what}. Send a different value, or upgrade that node.`,
    {
      context: offset === undefined ? {} : { offset },
    },
  );
}

function putU32(bytes: Buffer, at: number, value: number): number {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
  return at + 4;
}
