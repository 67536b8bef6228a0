import { SIGNAL, type Signal } from "@isthmus/core/channel";
import { atom, encode, ImproperList, Pid, Reference, type Term, tuple } from "@isthmus/etf";
import { expect, it } from "vitest";
import { OPERATION } from "../../src/policy/operation.ts";
import { readEnvelope } from "../../src/router/envelope.ts";

const NODE = atom("shop1@shop");
const pid = new Pid(NODE, 5, 0, 1);
const [ref, alias] = [new Reference(NODE, 1, [1, 2, 3]), new Reference(NODE, 1, [4, 5, 6])];
const withAlias = (one: Reference) => new ImproperList([atom("alias")], one);
const multiCall = new ImproperList([withAlias(alias)], ref);
const large = Array.from({ length: 1000 }, (_, i) => tuple(i));
const { CALL, CAST, INFO, REPLY, SYSTEM } = OPERATION;

function envelopeOf(message: Term, to: Pid | Reference) {
  const bytes = encode(message);
  return readEnvelope({ kind: SIGNAL.SEND, to, bytes, bodyStart: 1, bodyEnd: bytes.length } as Signal);
}

const request = (label: Term, tag: Term) => tuple(label, tuple(pid, tag), large);

it.each<[string, Term, Pid | Reference, object]>([
  ["a call", request(atom("$gen_call"), withAlias(ref)), pid, { operation: CALL, request: ref }],
  ["a call without an alias", request(atom("$gen_call"), ref), pid, { operation: CALL, request: ref }],
  ["a multi_call", request(atom("$gen_call"), multiCall), pid, { operation: CALL, request: ref }],
  ["a call to gen_event", request(pid, ref), pid, { operation: CALL, request: ref }],
  ["a system message", request(atom("system"), ref), pid, { operation: SYSTEM, request: ref }],
  ["an io request", tuple(atom("io_request"), pid, ref, large), pid, { operation: INFO, request: ref }],
  ["a cast", tuple(atom("$gen_cast"), large), pid, { operation: CAST }],
  ["an answer", tuple(withAlias(ref), large), ref, { operation: REPLY, answer: ref }],
  ["an answer to a pid", tuple(ref, large), pid, { operation: INFO, answer: ref }],
  ["an answer to a multi_call", tuple(multiCall, large), alias, { operation: REPLY, answer: ref }],
  ["any message to an alias", tuple(ref, tuple(atom("ok"), 1), 2), alias, { operation: INFO, answer: alias }],
  ["a pair that starts with a large term", tuple(large, ref), pid, { operation: INFO }],
  ["a list", large, pid, { operation: INFO }],
])("reads the envelope of %s", (_, message, to, expected) => {
  expect(envelopeOf(message, to)).toEqual(expected);
});
