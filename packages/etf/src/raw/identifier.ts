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
  /** The node's creation. This field and the number fields below are unsigned 32-bit integers. */
  creation = 0;
  /** A pid's ID, the upper half of a port's number, or the second word of a reference. */
  high = 0;
  /** A pid's serial, the lower half of a port's number, or the third word of a reference. */
  low = 0;
  /** The first word of a reference. It is 0 for a pid or a port. */
  first = 0;
  /** The fourth word of a reference. It is 0 for a pid or a port. */
  fourth = 0;
  /** The fifth word of a reference. It is 0 for a pid or a port. */
  fifth = 0;
  /**
   * The number of words in a reference, from 3 to 5. It is 0 for a pid or a port. A reference with fewer than
   * three words is padded with zeros. A BEAM treats the padded reference as equal to the original.
   */
  words = 0;
  /**
   * Whether a reference arrived with fewer than three words and was padded. AtomVM's references have two
   * words, so a translator sets `words` back to 2 when it returns such a reference to its node.
   */
  isPadded = false;
  /**
   * The translator sets this when it sees the identifier's node for the first time. The copier then counts
   * the translation as expensive work.
   */
  isNew = false;
}

/** Translates the pids, ports and references in a term while the term is copied. */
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
   * Whether the receiver supports 64-bit pids and ports (the V4_NC flag). Every BEAM since OTP 24 does, but
   * some other implementations do not.
   */
  readonly wide: boolean;
  /**
   * Whether the receiver supports native records (the NATIVE_RECORDS flag, since OTP 29). If not, they are
   * copied as tuples.
   */
  readonly records: boolean;
  /**
   * Whether the receiver has an atom cache (the DIST_HDR_ATOM_CACHE flag). If so, the copy may refer to atoms
   * by their index in the output's `atomReferences`.
   */
  readonly atomCache?: boolean;
  /**
   * The atoms and functions that the receiver already knows. Any other atom or function counts against the
   * sender's limit on new names. Node names are not counted here, because the translator handles them.
   */
  readonly names?: KnownNames | undefined;
  /**
   * If it is false, the copier reads every term itself, without `quick-pass.ts`. The copy is the same.
   * @internal
   */
  readonly quickPass?: boolean;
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
