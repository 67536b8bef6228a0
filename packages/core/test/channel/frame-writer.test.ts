import { createHash } from "node:crypto";
import { FLAG } from "@isthmus/dist-handshake";
import { atom, decode, Pid, Reference, type Term, TermReader, TermWriter, Tuple, tuple } from "@isthmus/etf";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { TermBody } from "../../src/channel/body.ts";
import { FrameReader } from "../../src/channel/frame-reader.ts";
import { SIGNAL } from "../../src/channel/opcodes.ts";
import { SignalWriter } from "../../src/channel/signal-writer.ts";

const FLAGS = FLAG.DIST_HDR_ATOM_CACHE | FLAG.FRAGMENTS | FLAG.SEND_SENDER | FLAG.EXIT_PAYLOAD;
/** Pass-through: no header, no fragments. */
const PLAIN = FLAG.SEND_SENDER | FLAG.EXIT_PAYLOAD;
const pid = (id: number, node = "a@h") => new Pid(atom(node), id, 0, 1);
const to = pid(9, "b@h");

/** A frame writer, and a reader for its output. */
function channel(flags = FLAGS, attachBytes = Number.POSITIVE_INFINITY) {
  const out = new TermWriter({ attachBytes });
  const signals = new SignalWriter(out, flags, () => undefined);
  const reader = new FrameReader(atom("a@h"), flags);
  const terms = new TermReader();
  const { frames } = signals;
  const taken = () => {
    const parts: Buffer[] = [];
    frames.take(parts);
    return Buffer.concat(parts);
  };
  /** Reads the frames that are ready to send. */
  const sent = (): { from: number; message: Term }[] => {
    const got: { from: number; message: Term }[] = [];
    for (let bytes = taken(); bytes.length > 0;) {
      const end = 4 + bytes.readUInt32BE(0);
      const signal = reader.read(bytes, 4, end);
      if (signal?.kind === SIGNAL.SEND) {
        terms.reset(signal.bytes, signal.bodyStart, signal.bodyEnd, signal.atomRefs);
        const message = terms.term();
        const shown = message instanceof Tuple ? tuple(...message.elements.map(brief)) : brief(message);
        got.push({ from: (signal.from as Pid).id, message: shown });
      }
      bytes = bytes.subarray(end);
    }
    return got;
  };
  /** Reads the frames that are ready to send. Each message is a number, or a tuple that starts with one. */
  const numbers = (): Term[] => {
    const got: Term[] = [];
    for (let bytes = taken(); bytes.length > 0;) {
      const end = 4 + bytes.readUInt32BE(0);
      const signal = reader.read(bytes, 4, end);
      if (signal !== undefined) {
        terms.reset(signal.bytes, signal.bodyStart, signal.bodyEnd, signal.atomRefs);
        const message = terms.term();
        got.push(message instanceof Tuple ? message.elements[0]! : message);
      }
      bytes = bytes.subarray(end);
    }
    return got;
  };
  return { signals, frames, out, taken, sent, numbers };
}

/** Converts binaries to strings, which are faster to compare. */
const brief = (term: Term): Term =>
  term instanceof Uint8Array ? `${term.length}:${createHash("md5").update(term).digest("hex")}` : term;
const body = (term: Term) => new TermBody().of(term);
const ref = new Reference(atom("b@h"), 1, [1, 2, 3]);
const LONG = body(Buffer.alloc(200_000));

describe("the atom cache of outgoing messages", () => {
  it("sends an atom once, and then its number", () => {
    const { signals, taken } = channel();
    const message = () => {
      signals.send(pid(1), to, body(tuple(atom("order"), 7)));
      return taken();
    };
    const first = message();
    const second = message();
    for (const text of ["a@h", "b@h", "order"]) {
      expect(first.includes(text)).toBe(true);
      expect(second.includes(text)).toBe(false);
    }
    expect(second.length).toBeLessThan(first.length);
    // The header holds the count, a flag nibble for each atom plus one more, and the slots.
    expect([first[6], first[7]! & 0x88, first[8]! & 0xf8]).toEqual([3, 0x88, 0x08]);
    expect([second[6], second[7]! & 0x88, second[8]! & 0xf8]).toEqual([3, 0, 0]);
    expect(second[6 + 1 + 2 + 3]).toBe(104);
  });

  it("writes every atom in full for a peer without a cache", () => {
    const { signals, taken } = channel(FLAGS & ~FLAG.DIST_HDR_ATOM_CACHE);
    for (let i = 0; i < 2; i++) {
      signals.send(pid(1), to, body(atom("order")));
      const frame = taken();
      expect(frame[6]).toBe(0);
      expect(frame.includes("order")).toBe(true);
    }
  });

  it("uses lengths of two bytes when an atom has more than 255", () => {
    const { signals, sent } = channel();
    const long = atom("ü".repeat(200));
    signals.send(pid(1), to, body([long, atom("short"), long]));
    signals.send(pid(1), to, body(long));
    expect(sent().map(({ message }) => message)).toEqual([[long, atom("short"), long], long]);
  });

  it("forgets the atoms of a message that was not sent", () => {
    const { signals, sent } = channel();
    const message = [atom("new"), () => 1] as unknown as Term;
    expect(() => signals.send(pid(1), to, body(message))).toThrowError(/not a term/);
    signals.send(pid(1), to, body(atom("new")));
    expect(sent()).toEqual([{ from: 1, message: atom("new") }]);
  });

  it("replaces the oldest slot when all are in use, but none of the current message", () => {
    const { signals, sent } = channel();
    const many = Array.from({ length: 5000 }, (_, i) => atom(`cached${i}`));
    for (let i = 0; i < many.length; i += 250) signals.send(pid(1), to, body(many.slice(i, i + 250)));
    // more than one header can hold
    signals.send(pid(1), to, body(many.slice(0, 600)));
    const got = sent().map(({ message }) => message as Term[]);
    expect(got.slice(0, -1).flat()).toEqual(many);
    expect(got.at(-1)).toEqual(many.slice(0, 600));
  });

  it("restores entries that an abandoned message had replaced", () => {
    const { signals, sent } = channel();
    const fill = Array.from({ length: 2048 }, (_, i) => atom(`slot${i}`));
    for (let i = 0; i < fill.length; i += 200) signals.send(pid(1), to, body(fill.slice(i, i + 200)));
    sent();
    const broken = [...fill.slice(0, 100).map((_, i) => atom(`instead${i}`)), () => 1] as unknown as Term;
    expect(() => signals.send(pid(1), to, body(broken))).toThrow();
    signals.send(pid(1), to, body(fill.slice(0, 200)));
    expect(sent()[0]!.message).toEqual(fill.slice(0, 200));
  });
});

describe("large messages", () => {
  const long = (text: string) => Buffer.alloc(300_000, text);

  it("let the signals of other processes pass, but not those of the same process", () => {
    const { signals, frames, sent } = channel();
    signals.send(pid(1), to, body(long("1")));
    signals.send(pid(2), to, body(atom("two")));
    signals.send(pid(1), to, body(atom("one")));
    expect(frames.pending).toBe(true);
    expect(sent()).toEqual([{ from: 2, message: atom("two") }]);
    expect(frames.bytes).toBeGreaterThan(230_000);
    frames.flush();
    expect(sent()).toEqual([
      { from: 1, message: brief(long("1")) },
      { from: 1, message: atom("one") },
    ]);
    expect(frames.pending).toBe(false);
    expect(frames.bytes).toBe(0);
  });

  it("can be dropped, with everything that is queued behind them", () => {
    const { signals, frames } = channel();
    signals.send(pid(1), to, body(long("1")));
    signals.send(pid(1), to, body(atom("one")));
    frames.drop();
    expect(frames.pending).toBe(false);
    expect(frames.bytes).toBe(0);
  });

  it("take turns", () => {
    const { signals, frames, taken } = channel();
    signals.send(pid(1), to, body(long("1")));
    signals.send(pid(2), to, body(long("2")));
    taken();
    const inTurn: number[] = [];
    while (frames.pending) {
      frames.nextFragment();
      inTurn.push(Number(taken().readBigUInt64BE(6)));
    }
    expect(inTurn).toEqual([1, 2, 1, 2, 1, 2, 1, 2, 1, 2]);
  });

  describe("and signals without a known sender", () => {
    /** Two nodes behind one connection, as with a bridge: their processes have different creations. */
    const of = (creation: number, id = 1) => new Pid(atom("a@h"), id, 0, creation);
    const ref = new Reference(atom("b@h"), 1, [1, 2, 3]);

    /** Returns the message numbers in order of arrival, and calls `act` in between. */
    function order(act: (signals: SignalWriter) => void): Term[] {
      const { signals, frames, numbers } = channel();
      signals.send(of(7), to, body(tuple(0, long("0"))));
      act(signals);
      const before = numbers();
      frames.flush();
      return [...before, atom("fragments"), ...numbers()];
    }
    const end = atom("fragments");

    it("a signal waits for a large message of its node, and later signals of that node wait for both", () => {
      const sent = order((signals) => {
        signals.send(7, to, body(1));
        signals.send(of(7, 2), to, body(2));
        signals.send(of(8), to, body(3));
        signals.send(8, to, body(4));
      });
      expect(sent).toEqual([3, 4, end, 0, 1, 2]);
    });

    it("a large message behind such a signal holds up only its own process", () => {
      const sent = order((signals) => {
        signals.send(7, to, body(1));
        signals.send(of(7, 2), to, body(tuple(2, long("2"))));
        signals.send(of(7, 2), to, body(3));
        signals.send(of(7, 3), to, body(4));
        signals.send(7, to, body(5));
        signals.send(of(7, 3), to, body(6));
      });
      expect(sent).toEqual([end, 0, 1, 4, 2, 3, 5, 6]);
    });

    it("a large signal is fragmented, too", () => {
      const sent = order((signals) => {
        signals.send(8, to, body(tuple(1, long("1"))));
        signals.send(of(8), to, body(2));
        signals.send(of(9), to, body(3));
      });
      expect(sent).toEqual([3, end, 0, 1, 2]);
    });

    it("the exit of a process that was monitored by name waits, and no signal waits for it", () => {
      const sent = order((signals) => {
        signals.down(atom("orders"), to, ref, body(1), 7);
        signals.down(atom("orders"), to, ref, body(2));
        signals.down(atom("orders"), to, ref, body(3), 8);
        signals.down(atom("orders"), to, ref, body(4), of(7, 2));
        signals.down(atom("missing"), to, ref, body(5), 0);
        signals.send(of(7, 2), to, body(6));
      });
      expect(sent).toEqual([3, 4, 5, 6, end, 0, 1, 2]);
    });

    it("a spawn reply overtakes a large message", () => {
      const { signals, frames, taken } = channel();
      signals.send(of(7), to, body(long("0")));
      taken();
      signals.spawnReply(ref, to, 0, of(7, 2));
      expect(taken().length).toBeGreaterThan(0);
      expect(frames.pending).toBe(true);
    });

    it("a monitor can follow all earlier signals", () => {
      const { signals, frames, taken } = channel(FLAGS | FLAG.DIST_MONITOR | FLAG.DIST_MONITOR_NAME);
      signals.send(of(7), to, body(long("0")));
      taken();
      signals.monitor(of(9), atom("missing"), ref, true);
      expect(taken().length).toBe(0);
      frames.flush();
      expect(taken().includes("missing")).toBe(true);
    });

    it("all waiting signals are sent before one of an unknown process", () => {
      expect(order((signals) => signals.send(undefined, to, body(1)))).toEqual([0, 1, end]);
    });

    it("send the signals queued behind them in small steps", () => {
      const { signals, frames, numbers } = channel();
      for (let id = 1; id <= 3; id++) signals.send(of(7, id), to, body(tuple(0, long("0"))));
      const expected: number[] = [];
      for (let n = 1; n <= 3000; n++) {
        if (n % 3 === 0) signals.send(of(7), to, body(n));
        else signals.down(atom("orders"), to, ref, body(n), n % 3 === 1 ? 7 : undefined);
        expected.push(n);
      }
      const got: Term[] = [];
      while (frames.pending) {
        frames.nextFragment();
        const step = numbers();
        expect(step.length).toBeLessThan(300);
        got.push(...step.filter((n) => n !== 0));
      }
      expect(got.sort((a, b) => Number(a) - Number(b))).toEqual(expected);
    });

    it("do not rescan queued signals, however many messages are sent first", () => {
      const { signals, frames, numbers } = channel();
      let looks = 0;
      const expected: number[] = [];
      for (let n = 0; n < 20; n++) {
        signals.send(of(7), to, body(tuple(n, long("0"))));
        signals.send(7, to, body(n));
        expected.push(n, n);
      }
      for (let n = 20; n < 100; n++) {
        const from = Object.defineProperty(of(7, n), "creation", {
          get: () => {
            looks++;
            return 7;
          },
        });
        signals.send(from, to, body(n));
        expected.push(n);
      }
      looks = 0;
      frames.flush();
      expect(looks).toBeLessThan(200);
      expect(numbers()).toEqual(expected);
    });

    it("keep the guaranteed order, for any sequence of signals", { tags: ["long"] }, async () => {
      const kinds = ["process", "process", "process", "node", "end", "any end"] as const;
      const send = fc.record({
        kind: fc.constantFrom(...kinds),
        creation: fc.integer({ min: 7, max: 8 }),
        id: fc.integer({ min: 1, max: 3 }),
        size: fc.constantFrom(0, 0, 100, 70_000, 200_000),
        fragments: fc.integer({ min: 0, max: 2 }),
      });
      await fc.assert(
        fc.property(fc.array(send, { maxLength: 30 }), (sends) => {
          const { signals, frames, numbers } = channel();
          const got: Term[] = [];
          const isEnd = (n: number) => sends[n]!.kind.endsWith("end");
          const mustFollow = (n: number, before: number): boolean => {
            const [later, earlier] = [sends[n]!, sends[before]!];
            if (isEnd(before)) return false;
            if (later.kind === "any end") return true;
            const isOther = later.kind === "process" && earlier.kind === "process" && earlier.id !== later.id;
            return earlier.creation === later.creation && !isOther;
          };
          for (const [n, { kind, creation, id, size, fragments }] of sends.entries()) {
            const message = body(tuple(n, Buffer.alloc(size)));
            const earlier = sends.slice(0, n).flatMap((_, before) => (got.includes(before) ? [] : [before]));
            if (kind === "process") signals.send(of(creation, id), to, message);
            else if (kind === "node") signals.send(creation, to, message);
            else signals.down(atom("orders"), to, ref, message, kind === "end" ? creation : undefined);
            got.push(...numbers());
            // Signals that are queued behind one from their node are sent in steps.
            const isBehind = sends
              .slice(0, n)
              .some((one) => one.kind === "node" && one.creation === creation);
            const mayWait = earlier.some(
              (before) => mustFollow(n, before) || (isEnd(n) && isEnd(before)) || isBehind,
            );
            if (size < 65_000 && !mayWait) expect(got).toContain(n);
            for (let i = 0; i < fragments; i++) {
              frames.nextFragment();
              got.push(...numbers());
            }
          }
          frames.flush();
          got.push(...numbers());
          expect([...got].sort((a, b) => Number(a) - Number(b))).toEqual(sends.map((_, n) => n));
          expect(frames.bytes).toBe(0);
          for (const n of sends.keys())
            for (let before = 0; before < n; before++)
              if (mustFollow(n, before)) expect(got.indexOf(before)).toBeLessThan(got.indexOf(n));
        }),
        { numRuns: 300 },
      );
    });
  });

  it.each<[string, bigint, (signals: SignalWriter) => void, boolean]>([
    [
      "a message to an alias of an older release",
      FLAG.ALIAS,
      (signals) => signals.sendAlias(pid(1), ref, LONG),
      false,
    ],
    [
      "the same, when the release is known to be mended",
      FLAG.ALIAS,
      (signals) => {
        signals.fragmentsAliases = true;
        signals.sendAlias(pid(1), ref, LONG);
      },
      true,
    ],
    [
      "a message to an alias of OTP 28",
      FLAG.ALTACT_SIG,
      (signals) => signals.sendAlias(pid(1), ref, LONG),
      true,
    ],
    [
      "a priority message",
      FLAG.ALTACT_SIG,
      (signals) => signals.sendPriority(pid(1), ref, LONG, false),
      false,
    ],
    [
      "the same, when the release is known to be mended",
      FLAG.ALTACT_SIG,
      (signals) => {
        signals.fragmentsPriorities = true;
        signals.sendPriority(pid(1), ref, LONG, false);
      },
      true,
    ],
    ["a message to a pid", FLAG.ALIAS, (signals) => signals.send(pid(1), to, LONG), true],
  ])("%s comes in one frame or in fragments", (_name, flag, send, isFragmented) => {
    // alone, and behind another large message of the same process
    for (const first of [false, true]) {
      const { signals, frames, taken } = channel(FLAGS | flag);
      const told: string[] = [];
      signals.onWholeMessage = () => void told.push("whole");
      if (first) signals.send(pid(1), to, LONG);
      send(signals);
      frames.flush();
      const all = taken();
      // the other message has 200 000 bytes in four fragments
      let at = 0;
      for (let i = 0; first && i < 4; i++) at += 4 + all.readUInt32BE(at);
      const bytes = all.subarray(at);
      expect(4 + bytes.readUInt32BE(0) < bytes.length).toBe(isFragmented);
      expect(bytes[5]).toBe(isFragmented ? 69 : 68);
      expect(told).toEqual(isFragmented ? [] : ["whole"]);
    }
  });

  it("are not fragmented for a peer without support", () => {
    const { signals, frames, sent } = channel(FLAGS & ~FLAG.FRAGMENTS);
    signals.send(pid(1), to, body(long("1")));
    expect(frames.pending).toBe(false);
    expect(sent()).toEqual([{ from: 1, message: brief(long("1")) }]);
  });

  it("keep the order of each sender and every byte, for any sequence of signals", async () => {
    const send = fc.record({
      from: fc.integer({ min: 1, max: 4 }),
      size: fc.constantFrom(0, 1, 1000, 65_000, 65_536, 65_537, 140_000, 200_000),
      fresh: fc.integer({ min: 0, max: 3000 }),
      fragments: fc.integer({ min: 0, max: 3 }),
    });
    await fc.assert(
      fc.property(fc.array(send, { maxLength: 40 }), fc.constantFrom(FLAGS, PLAIN), (sends, flags) => {
        // Binaries of 1000 bytes or more are sent without being copied.
        const { signals, frames, sent } = channel(flags, sends.length % 2 === 0 ? 1000 : undefined);
        const got: { from: number; message: Term }[] = [];
        const expected: { from: number; message: Term }[] = [];
        for (const [n, { from, size, fresh, fragments }] of sends.entries()) {
          const bytes = Buffer.alloc(size, n);
          expected.push({ from, message: tuple(n, atom(`atom${fresh}`), brief(bytes)) });
          signals.send(pid(from), to, body(tuple(n, atom(`atom${fresh}`), bytes)));
          for (let i = 0; i < fragments && frames.pending; i++) {
            // Like a connection, take the ready bytes first and then a fragment.
            got.push(...sent());
            frames.nextFragment();
          }
        }
        frames.flush();
        got.push(...sent());
        for (let from = 1; from <= 4; from++) {
          const of = (list: typeof got) => list.filter((one) => one.from === from);
          expect(of(got)).toEqual(of(expected));
        }
      }),
      { numRuns: 60 },
    );
  });
});

it("pass-through frames have neither cache nor fragments", () => {
  const { signals, taken } = channel(FLAG.SEND_SENDER);
  signals.send(pid(1), to, body(atom("ok")));
  const frame = taken();
  expect(frame[4]).toBe(112);
  expect(decode(frame.subarray(frame.length - 5))).toBe(atom("ok"));
});
