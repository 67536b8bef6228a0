import { FLAG } from "@isthmus/dist-handshake";
import { type Atom, atom, inspectTerm, type Term, TermReader, Tuple } from "@isthmus/etf";
import { CONTROLS, type Control, type Field } from "./controls.ts";
import { Deviation } from "./wire.ts";

/** A received control message, with its elements as named fields. */
export interface Signal extends Partial<Record<Field, Term>> {
  readonly control: Control;
}

/** If either of these flags is negotiated, every frame starts with a distribution header. */
export const HEADER_FLAGS = FLAG.DIST_HDR_ATOM_CACHE | FLAG.FRAGMENTS;

/** A message whose remaining fragments have not arrived yet. */
interface Sequence {
  readonly atoms: readonly Atom[];
  readonly parts: Buffer[];
  left: bigint;
}

/** Decodes the frames that one side of a connection sends, and rejects the frames that OTP would reject. */
export class SignalDecoder {
  readonly #flags: bigint;
  readonly #cache = new Map<number, Atom>();
  readonly #sequences = new Map<bigint, Sequence>();

  /** @param flags the flags that both nodes announced */
  constructor(flags: bigint) {
    this.#flags = flags;
  }

  /**
   * @returns undefined for a fragment that is not the last
   * @throws Deviation
   */
  read(frame: Buffer): Signal | undefined {
    try {
      return this.#read(frame);
    } catch (error) {
      const why = error instanceof RangeError ? "It is truncated." : (error as Error).message;
      throw new Deviation(`The node sent an invalid frame. ${why}`);
    }
  }

  #read(frame: Buffer): Signal | undefined {
    if ((this.#flags & HEADER_FLAGS) === 0n) {
      if (frame[0] !== 112)
        throw new Error(
          "Distribution headers were not negotiated, so the frame must start with the byte 112.",
        );
      return this.#signal(frame.subarray(1), undefined);
    }
    const tag = frame[0] === 131 ? frame[1] : undefined;
    if (tag === 68) {
      const { atoms, rest } = this.#header(frame.subarray(2));
      return this.#signal(rest, atoms);
    }
    if ((tag !== 69 && tag !== 70) || (this.#flags & FLAG.FRAGMENTS) === 0n)
      throw new Error("The distribution header is missing, or is of a type that was not negotiated.");
    const [id, number] = [frame.readBigUInt64BE(2), frame.readBigUInt64BE(10)];
    let sequence = this.#sequences.get(id);
    if (tag === 69 && sequence === undefined && id !== 0n && number !== 0n) {
      const { atoms, rest } = this.#header(frame.subarray(18));
      sequence = { atoms, parts: [rest], left: number };
      this.#sequences.set(id, sequence);
    } else if (tag === 70 && sequence?.left === number) sequence.parts.push(frame.subarray(18));
    else throw new Error(`Fragment ${number} of sequence ${id} is out of order.`);
    if (--sequence.left > 0n) return undefined;
    this.#sequences.delete(id);
    return this.#signal(Buffer.concat(sequence.parts), sequence.atoms);
  }

  #header(bytes: Buffer): { readonly atoms: readonly Atom[]; readonly rest: Buffer } {
    const count = bytes.readUInt8(0);
    if (count > 0 && (this.#flags & FLAG.DIST_HDR_ATOM_CACHE) === 0n)
      throw new Error("The header has atoms, but the atom cache was not negotiated.");
    const nibble = (index: number) => (bytes.readUInt8(1 + (index >> 1)) >> (4 * (index & 1))) & 15;
    let at = count === 0 ? 1 : 2 + (count >> 1);
    const atoms = Array.from({ length: count }, (_, index) => {
      const slot = ((nibble(index) & 7) << 8) | bytes.readUInt8(at++);
      if (nibble(index) & 8) {
        const start = at + 1 + (nibble(count) & 1);
        at = start + bytes.readUIntBE(at, start - at);
        this.#cache.set(slot, atom(bytes.toString("utf8", start, at)));
      }
      const found = this.#cache.get(slot);
      if (found === undefined) throw new Error(`Slot ${slot} of the atom cache is empty.`);
      return found;
    });
    return { atoms, rest: bytes.subarray(at) };
  }

  /**
   * Decodes a control message and its payload.
   * @param atoms the atoms in the frame's distribution header, or undefined if the frame has no header
   */
  #signal(bytes: Buffer, atoms: readonly Atom[] | undefined): Signal {
    const reader = new TermReader();
    reader.reset(bytes, 0, bytes.length, atoms);
    const term = (): Term => {
      if (atoms === undefined && bytes[reader.offset++] !== 131)
        throw new Error("A term must start with the version byte 131.");
      if (bytes[reader.offset] === 80)
        throw new Error("The frame contains a compressed term, which OTP does not accept.");
      return reader.term();
    };
    const message = term();
    const [op, ...elements] = message instanceof Tuple ? message.elements : [];
    const control = Object.values(CONTROLS).find((one) => one.op === op);
    if (control === undefined) throw new Error(`${shown(message)} is not a control message.`);
    const { name, fields, flag, hasPayload } = control;
    if (flag !== undefined && (this.#flags & FLAG[flag]) === 0n)
      throw new Error(`${name} requires that both nodes announce the flag ${flag}.`);
    if (name === "ALTACT_SIG_SEND" ? elements.length < fields.length : elements.length !== fields.length)
      throw new Error(`${name} must have ${fields.length + 1} elements: ${shown(message)}`);
    const named = Object.fromEntries(fields.map((field, index) => [field, elements[index]]));
    return { control, ...named, ...(hasPayload && { body: term() }) };
  }
}

/** Formats a term for the report. */
export function shown(term: Term | undefined): string {
  return term === undefined ? "nothing" : inspectTerm(term, { maxLength: 160 });
}

export function describeSignal({ control, ...fields }: Signal): string {
  const parts = Object.entries(fields).filter(([field]) => field !== "unused");
  return [control.name, ...parts.map(([field, term]) => `${field}=${shown(term)}`)].join(" ");
}
