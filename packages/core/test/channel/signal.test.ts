import { atom, encode, Pid, Reference, type Term, tuple } from "@isthmus/etf";
import { expect, it } from "vitest";
import { OP, SignalReader } from "../../src/channel/index.ts";

const peer = atom("right@h");
const pid = new Pid(peer, 1, 0, 22);
const ref = new Reference(peer, 22, [1, 2, 3]);
const LONG = Buffer.alloc(1_000_000);

/** Reads a control message and its body from a buffer of their own. */
function read(control: Term, body: Term) {
  const bytes = Buffer.concat([encode(control).subarray(1), encode(body)]);
  const signal = new SignalReader(peer).read(bytes, 0, bytes.length, true);
  signal.isGathered = true;
  return signal;
}

it("a detached signal does not keep the unused parts of its control message", () => {
  const kept = read(tuple(OP.REG_SEND, pid, LONG, atom("orders")), atom("hello")).detach();
  expect(kept.bytes.buffer.byteLength).toBeLessThan(LONG.length);
  expect(kept.bytes.subarray(kept.bodyStart, kept.bodyEnd)).toEqual(
    Buffer.from(encode(atom("hello")).subarray(1)),
  );
});

it("the options of a spawn request count towards the size of a detached signal", () => {
  const mfa = tuple(atom("orders"), atom("start"), 0);
  const options = [tuple(atom("monitor"), LONG)];
  const signal = read(tuple(OP.SPAWN_REQUEST, ref, pid, pid, mfa, options), []);
  expect(signal.size).toBeGreaterThan(LONG.length);
  const kept = signal.detach();
  expect(kept.size).toBe(signal.size);
  expect(kept.bytes.subarray(kept.optionsStart, kept.optionsEnd).equals(encode(options).subarray(1))).toBe(
    true,
  );
  expect(kept.bytes.subarray(kept.bodyStart, kept.bodyEnd)).toEqual(Buffer.from([106]));
});

/** More elements than a control message needs. */
const MANY: Term = new Array(100_000).fill([]);
const mfa = tuple(atom("orders"), atom("start"), 0);

it.each<[string, Term]>([
  ["an element without meaning", tuple(OP.REG_SEND, pid, MANY, atom("orders"))],
  ["the cookie of a message without a sender", tuple(OP.SEND, MANY, pid)],
  ["an element of later releases", tuple(OP.ALTACT_SIG_SEND, 0, pid, pid, MANY)],
  ["a name", tuple(OP.MONITOR_P, pid, MANY, ref)],
])("%s must not be large, because it would delay all other signals", (_name, control) => {
  expect(() => read(control, [])).toThrow(expect.objectContaining({ code: expect.stringMatching(/^ETF_/) }));
});

it.each<[string, Term]>([
  ["the label of a trace token", tuple(OP.SEND_SENDER_TT, pid, pid, tuple(0, MANY, 0, pid, 0))],
  ["the same before further elements", tuple(OP.ALTACT_SIG_SEND, 2, pid, pid, tuple(0, MANY, 0, pid, 0), 1)],
  ["the options of a spawn request", tuple(OP.SPAWN_REQUEST, ref, pid, pid, mfa, MANY)],
])("%s may be large, but then its signal is refused", (_name, control) => {
  const signal = read(control, []);
  expect(signal.missingBytes).toBeGreaterThan(100_000);
  expect([signal.size, signal.tokenEnd, signal.optionsEnd]).toEqual([1, 0, 0]);
  expect(signal.refusal?.code).toBe("ETF_ELEMENTS_LIMIT");
  // The body is still needed, because it identifies the caller to answer.
  expect(signal.bodyStart).toBe(signal.bytes.length - 1);
});

it("a label with millions of elements is not scanned to its end", () => {
  const label = new Array(2 ** 20 + 1).fill([]);
  const signal = read(tuple(OP.SEND_SENDER_TT, pid, pid, tuple(0, label, 0, pid, 0)), []);
  expect([signal.refusal?.code, signal.size]).toEqual(["ETF_ELEMENTS_LIMIT", 1]);
  expect(signal.bodyStart).toBeLessThan(100);
  expect(signal.missingBytes).toBeGreaterThan(2 ** 20);
});

it.each<[string, Term]>([
  ["EXIT", tuple(OP.EXIT, pid, pid, MANY)],
  ["EXIT2_TT", tuple(OP.EXIT2_TT, pid, pid, [], MANY)],
  ["MONITOR_P_EXIT", tuple(OP.MONITOR_P_EXIT, pid, pid, ref, MANY)],
])("the reason of an old %s may be large, and is not decoded", (_name, control) => {
  const bytes = Buffer.from(encode(control).subarray(1));
  const signal = new SignalReader(peer).read(bytes, 0, bytes.length, true);
  expect(bytes.subarray(signal.bodyStart, signal.bodyEnd).equals(encode(MANY).subarray(1))).toBe(true);
});
