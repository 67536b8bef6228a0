// Turns a signal from a laptop into the fields of a line in the record. Recognizing a call or a shell's input only makes the line
// easier to read. Any other message is recorded too, because every message can make a server run something.

import { createHash } from "node:crypto";
import { SIGNAL, type Signal } from "@isthmus/core/channel";
import { Atom, atom, encode, Fun, inspectTerm, type Term, TermReader, Tuple } from "@isthmus/etf";
import { isIsthmusError } from "@isthmus/wire";
import { OPERATION } from "../policy/operation.ts";
import type { Delivery } from "../router/delivery.ts";
import { peekCall } from "../router/targets/peek-call.ts";

/** JSON needs up to six bytes for a character, so this keeps a line below 64 KiB. */
const MAX_TEXT = 8000;
/** Decoding a larger term would delay all other traffic. */
const TERMS = { maxElements: 100_000, maxInflatedBytes: 1024 * 1024, checkKeys: false };
/** A compiled module starts with one of these, depending on whether it is compressed. */
const MODULE_STARTS = [Buffer.from("FOR1"), Buffer.of(0x1f, 0x8b)];

const IO_REPLY = atom("io_reply");
const GEN_CAST = atom("$gen_cast");
const EVALUATE_CODE = atom("evaluate_code");
const OK = atom("ok");
const REX = atom("rex");

/** The part of a line that describes a signal. */
export interface RecordedSignal {
  readonly event: "call" | "spawn" | "input" | "message" | "exit";
  readonly node: string | undefined;
  /** The receiving process, or the function as `module:function/arity`. */
  readonly to?: string;
  readonly function?: string;
  /** The input, the arguments or the message. It is missing if the term is too large to decode. */
  readonly text?: string;
  readonly truncated?: true;
  readonly bytes: number;
}

/** @returns undefined for a signal without content, such as a monitor or the acknowledgement of printed output */
export function recordedSignal({
  signal,
  to,
  node,
  calledFunction,
}: Pick<Delivery, "signal" | "to" | "node" | "calledFunction">): RecordedSignal | undefined {
  const { kind } = signal;
  if (kind !== SIGNAL.SEND && kind !== SIGNAL.SPAWN_REQUEST && kind !== SIGNAL.EXIT2) return undefined;
  const body = decoded(signal);
  const [tag, , reply] = elementsOf(body);
  if (kind === SIGNAL.SEND && tag === IO_REPLY && reply === OK && elementsOf(body).length === 3)
    return undefined;
  const line = (
    event: RecordedSignal["event"],
    target: object,
    text: string | undefined,
  ): RecordedSignal => ({
    event,
    node: node?.text,
    ...target,
    ...(text !== undefined && { text: text.slice(0, MAX_TEXT) }),
    ...((text === undefined || text.length > MAX_TEXT) && { truncated: true }),
    bytes: signal.bodyEnd - signal.bodyStart,
  });
  const isSpawn = kind === SIGNAL.SPAWN_REQUEST;
  const call =
    calledFunction ?? (isSpawn || (kind === SIGNAL.SEND && to === REX) ? peekCall(signal) : undefined);
  if (call?.operation === OPERATION.SPAWN || (isSpawn && call === undefined))
    return line(
      "spawn",
      { function: `${signal.module?.text}:${signal.function?.text}/${signal.arity}` },
      shown(body),
    );
  if (call !== undefined) {
    // `erpc` has the arguments last, and `rex` gets `{Verb, Module, Function, Arguments, GroupLeader}` last.
    const args = Array.isArray(body) ? body.at(-1) : elementsOf(elementsOf(body).at(-1))[3];
    return line("call", { function: call.mfa }, shown(args));
  }
  const target = { to: to instanceof Atom ? to.text : inspectTerm(to) };
  if (kind === SIGNAL.EXIT2) return line("exit", target, shown(body));
  const input = tag === IO_REPLY ? typed(reply) : undefined;
  if (input !== undefined) return line("input", target, input);
  const [verb] = elementsOf(elementsOf(body)[1]);
  // Livebook sends a cell's source code in this cast.
  return line(tag === GEN_CAST && verb === EVALUATE_CODE ? "input" : "message", target, shown(body));
}

function decoded({ bytes, bodyStart, bodyEnd, atomRefs }: Signal): Term | undefined {
  try {
    const reader = new TermReader(TERMS);
    reader.reset(bytes, bodyStart, bodyEnd, atomRefs);
    return reader.term();
  } catch (error) {
    if (isIsthmusError(error)) return undefined;
    throw error;
  }
}

function elementsOf(term: Term | undefined): readonly Term[] {
  return term instanceof Tuple ? (term.elements as readonly Term[]) : [];
}

function shown(term: Term | undefined): string | undefined {
  return term === undefined
    ? undefined
    : inspectTerm(term, { maxLength: MAX_TEXT, unicode: true, replace: hashed });
}

function hashed(term: Term): string | undefined {
  const hash = (bytes: Uint8Array): string => `sha256:${createHash("sha256").update(bytes).digest("hex")}`;
  if (term instanceof Fun) return `#Fun<${term.module.text} ${hash(encode(term))}>`;
  const isModule =
    Buffer.isBuffer(term) && MODULE_STARTS.some((start) => start.equals(term.subarray(0, start.length)));
  return isModule ? `#Module<${hash(term)}>` : undefined;
}

/** Returns what was typed, if the reply to a shell's request is text or the tokens that Erlang's shell asks for. */
function typed(reply: Term | undefined): string | undefined {
  if (Buffer.isBuffer(reply)) return reply.toString("utf8", 0, 4 * (MAX_TEXT + 1));
  if (Array.isArray(reply) && reply.every((one) => typeof one === "number" && one >= 0 && one <= 0x10ffff))
    return String.fromCodePoint(...(reply as number[]).slice(0, MAX_TEXT + 1));
  const [tag, tokens] = elementsOf(reply);
  if (tag !== OK || !Array.isArray(tokens)) return undefined;
  let text = "";
  for (const token of tokens as readonly Term[]) {
    const [kind, , value] = elementsOf(token);
    if (!(kind instanceof Atom)) return undefined;
    if (value === undefined) text += kind.text === "dot" ? ". " : `${kind.text} `;
    else text += `${kind.text === "var" && value instanceof Atom ? value.text : shown(value)} `;
    if (text.length > MAX_TEXT) return text;
  }
  return text.trimEnd();
}
