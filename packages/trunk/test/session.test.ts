import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { FakeClock } from "../../../test/support/fake-clock.ts";
import { encodeMessage } from "../src/codec.ts";
import { DEFAULT_TRUNK_LIMITS } from "../src/limits.ts";
import { CHUNK_BYTES, FRAME, HEADER_BYTES, KIND } from "../src/protocol.ts";
import { Session } from "../src/session.ts";
import { TwoSites } from "./two-sites.ts";

/** A message of a session. */
function frame(kind: number, position: number, data: Uint8Array = Buffer.alloc(0), acknowledged = 0): Buffer {
  const header = Buffer.alloc(HEADER_BYTES, kind);
  header.writeUIntBE(position, 1, 6);
  header.writeUIntBE(acknowledged, 7, 6);
  return Buffer.concat([header, data]);
}

describe("what an authenticated peer may not send", () => {
  const chunk = Buffer.alloc(CHUNK_BYTES);
  const overWindow = Array.from({ length: 20 }, (_, i) =>
    frame(FRAME.DATA, i * (HEADER_BYTES + CHUNK_BYTES), chunk),
  );
  it.each<[string, Buffer[]]>([
    ["nothing", [Buffer.alloc(0)]],
    ["bytes that are not MessagePack", [Buffer.from([0xc1])]],
    ["half a message", [Buffer.from([0x93, 7])]],
    ["half a header", [frame(FRAME.DATA, 0).subarray(0, 5)]],
    ["a message without kind", [encodeMessage("x" as never)]],
    ["a message of the handshake", [encodeMessage(KIND.READY)]],
    ["a long message of the handshake", [encodeMessage(KIND.GOODBYE, "x", "x".repeat(5000))]],
    ["nested arrays", [Buffer.alloc(CHUNK_BYTES, 0x91)]],
    ["data of length 0", [frame(FRAME.DATA, 0)]],
    ["more data than a frame may have", [frame(FRAME.DATA, 0, Buffer.alloc(CHUNK_BYTES + 1))]],
    ["an acknowledgement of what was never sent", [frame(FRAME.ACK, 0, undefined, 1)]],
    ["more than the window", overWindow],
  ])("%s: the session ends, on both sides, and a new one starts", async (_what, messages) => {
    const sites = new TwoSites();
    await sites.settle();
    sites.south.stream!.pause();
    for (const message of messages) sites.cable!.dialing.send(message);
    await sites.settle();
    expect(sites.south.lines).toEqual(["up", "lost TRUNK_PROTOCOL"]);
    expect(sites.north.lines).toEqual(["up", "lost TRUNK_PROTOCOL"]);
    await sites.pass(1000);
    expect(sites.south.lines.at(-1)).toBe("up");
  });

  it("a peer that resumes at an impossible position loses the session", async () => {
    const sites = new TwoSites();
    await sites.settle();
    const { dialed } = sites;
    const resumption = dialed.resumption.bind(dialed);
    dialed.resumption = () => ({ ...resumption()!, acknowledged: 5 });
    sites.cable!.cut();
    await sites.pass(1000);
    expect(sites.south.lines.slice(0, 3)).toEqual(["up", "suspended TRUNK_BROKEN", "lost TRUNK_PROTOCOL"]);
  });
});

it("messages that a later minor version adds are ignored", async () => {
  const sites = new TwoSites();
  await sites.settle();
  sites.cable!.dialing.send(frame(100, 7, Buffer.from("news")));
  sites.cable!.dialing.send(frame(FRAME.DATA, 0, Buffer.from("hello")));
  await sites.settle();
  expect(sites.south.lines).toEqual(["up", "data hello"]);
});

it("a reader that resumes just before the session ends gets nothing after the end", async () => {
  const sites = new TwoSites();
  await sites.settle();
  sites.south.stream!.pause();
  sites.north.write("hello");
  await sites.settle();
  sites.south.stream!.resume();
  sites.accepted.close();
  await sites.settle();
  expect(sites.south.lines).toEqual(["up", "lost TRUNK_CLOSED"]);
});

it("a duplicate frame is ignored", async () => {
  const sites = new TwoSites();
  await sites.settle();
  const data = frame(FRAME.DATA, 0, Buffer.alloc(32_000, "x"));
  for (let i = 0; i < 51; i++) sites.cable!.dialing.send(data);
  await sites.settle();
  expect(sites.south.text).toHaveLength(32_000);
  expect(sites.accepted.status().counters).toMatchObject({ repeated: 50, bytesReceived: 32_000 });
});

it.each([
  ["in the middle", 1],
  ["at the end", 2],
])("a message lost %s is resent over a new connection", async (_where, index) => {
  const sites = new TwoSites();
  await sites.settle();
  for (const word of ["one ", "two ", "three"]) sites.north.write(word);
  sites.cable!.dialing.sent.splice(index, 1);
  // A loss at the end is noticed with the next keep-alive.
  await sites.pass(12_000);
  expect(sites.south.events).toEqual(["up", "suspended TRUNK_GAP", "resumed"]);
  expect(sites.south.text).toBe("one two three");
});

it("answers many pings with one ACK, so that a peer that does not read costs no memory", async () => {
  const sites = new TwoSites();
  await sites.settle();
  const { dialing, accepting } = sites.cable!;
  for (let i = 0; i < 1000; i++) dialing.send(frame(FRAME.PING, 0));
  while (dialing.deliver());
  sites.clock.advance(100);
  expect(accepting.sent.map((message) => message[0])).toEqual([FRAME.ACK]);
});

type Side = "north" | "south";

/** Events of two sites. */
type Step =
  | { readonly type: "write"; readonly from: Side; readonly size: number }
  | { readonly type: "deliver"; readonly from: Side; readonly count: number }
  | { readonly type: "turn" | "settle" | "cut" }
  | { readonly type: "half-cut" | "pause" | "resume"; readonly at: Side }
  | { readonly type: "drop"; readonly from: Side }
  | { readonly type: "time"; readonly ms: number };

const side = fc.constantFrom("north" as const, "south" as const);
const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 8,
    arbitrary: fc.record({
      type: fc.constant("write" as const),
      from: side,
      size: fc.oneof(fc.nat({ max: 50 }), fc.nat({ max: 90_000 })),
    }),
  },
  {
    weight: 8,
    arbitrary: fc.record({
      type: fc.constant("deliver" as const),
      from: side,
      count: fc.integer({ min: 1, max: 5 }),
    }),
  },
  { weight: 6, arbitrary: fc.record({ type: fc.constant("turn" as const) }) },
  { weight: 2, arbitrary: fc.record({ type: fc.constantFrom("settle" as const, "cut" as const) }) },
  { weight: 2, arbitrary: fc.record({ type: fc.constant("half-cut" as const), at: side }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant("drop" as const), from: side }) },
  {
    weight: 2,
    arbitrary: fc.record({ type: fc.constantFrom("pause" as const, "resume" as const), at: side }),
  },
  { weight: 4, arbitrary: fc.record({ type: fc.constant("time" as const), ms: fc.nat({ max: 800 }) }) },
);

/** Writes numbered words over two sites while these events happen. */
class Trial {
  readonly sites: TwoSites;
  readonly #graceMs: number;
  /** The text that was written in each session, by side. */
  readonly written: Readonly<Record<Side, string[]>> = { north: [], south: [] };
  #number = 0;

  constructor(graceMs: number) {
    this.#graceMs = graceMs;
    const limits = { windowBytes: 140_000, graceMs };
    this.sites = new TwoSites({ limits, backoff: { firstMs: 50, maxMs: 300 } }, { limits });
  }

  async run(steps: readonly Step[]): Promise<void> {
    const { sites } = this;
    await sites.settle();
    for (const one of steps) await this.#step(one);
    // sessions are resumed while their readers pause
    await sites.pass(1000, 100);
    for (const { stream } of [sites.north, sites.south]) stream!.resume();
    // long enough to notice silence, and shorter than the grace time where nothing may be lost
    await sites.pass(Math.min(20_000, this.#graceMs / 2), 100);
    await sites.pass(60_000, 1000);
  }

  async #step(one: Step): Promise<void> {
    const { sites } = this;
    const end = (name: Side) => (name === "north" ? sites.cable?.dialing : sites.cable?.accepting);
    switch (one.type) {
      case "write": {
        const { stream, lines } = sites[one.from];
        if (stream === undefined || stream.destroyed || stream.writableNeedDrain) return;
        const text = `${this.#number++} `.padEnd(one.size, "x");
        stream.write(text);
        const session = lines.filter((line) => line === "up").length - 1;
        const written = this.written[one.from];
        written[session] = (written[session] ?? "") + text;
        return;
      }
      case "deliver":
        for (let i = 0; i < one.count; i++) end(one.from)?.deliver();
        return;
      case "turn":
      case "settle":
        return sites[one.type]();
      case "cut":
        sites.cable?.cut();
        return;
      case "half-cut":
        end(one.at)?.fail();
        return;
      case "drop":
        end(one.from)?.drop();
        return;
      case "pause":
      case "resume":
        sites[one.at].stream?.[one.type]();
        return;
      case "time":
        sites.clock.advance(one.ms);
    }
  }
}

const DIRECTIONS: readonly (readonly [Side, Side])[] = [
  ["north", "south"],
  ["south", "north"],
];

describe("whatever happens to the connections", () => {
  it("within the grace time every byte arrives once, in order", { tags: ["long"] }, async () => {
    await fc.assert(
      fc.property(fc.array(step, { minLength: 5, maxLength: 120 }), async (steps) => {
        const trial = new Trial(10_000_000);
        await trial.run(steps);
        for (const [from, to] of DIRECTIONS) {
          const { lines, text } = trial.sites[to];
          expect(lines.filter((line) => line === "up" || line.startsWith("lost"))).toEqual(["up"]);
          expect(text === (trial.written[from][0] ?? "")).toBe(true);
        }
      }),
      { numRuns: 150 },
    );
  });

  it("after the grace time, a session's data is a prefix of what was written, and nothing arrives after its end", {
    tags: ["long"],
  }, async () => {
    await fc.assert(
      fc.property(fc.array(step, { minLength: 5, maxLength: 120 }), async (steps) => {
        const trial = new Trial(400);
        await trial.run(steps);
        for (const [from, to] of DIRECTIONS) {
          let state = "down";
          let received = "";
          const check = (): void => {
            expect(received === "" || trial.written[from].some((all) => all?.startsWith(received))).toBe(
              true,
            );
            received = "";
          };
          for (const line of trial.sites[to].lines) {
            if (line.startsWith("data ")) {
              expect(state).toBe("up");
              received += line.slice("data ".length);
            } else if (line === "up") {
              expect(state).toBe("down");
              state = "up";
            } else if (line.startsWith("lost")) {
              expect(state).toBe("up");
              state = "down";
              check();
            }
          }
          check();
          expect(state).toBe("up");
        }
      }),
      { numRuns: 150 },
    );
  });
});

it.each([
  { title: "is used again once the peer has it", copies: true, resent: false, reused: true },
  { title: "stays while a wire may still send it a second time", copies: true, resent: true, reused: false },
  { title: "stays if the wire gives the peer no copy", copies: false, resent: false, reused: false },
])("the memory of a full frame $title", ({ copies, resent, reused }) => {
  const nothing = () => undefined;
  const session = new Session({
    id: Buffer.alloc(16),
    terms: { version: [2, 0], ...DEFAULT_TRUNK_LIMITS, metadata: Buffer.alloc(0) },
    limits: DEFAULT_TRUNK_LIMITS,
    clock: new FakeClock(),
    owner: { broken: nothing, failed: nothing, closed: nothing, idle: nothing },
  });
  const sent: Buffer[] = [];
  const wire = { copies, send: (message: Buffer) => message[0] === FRAME.DATA && sent.push(message) };
  session.attach(wire, 0);
  // The writer may always reuse its own buffer.
  const chunk = Buffer.alloc(CHUNK_BYTES, 1);
  session.write(chunk);
  chunk.fill(2);
  if (resent) {
    session.detach();
    session.attach(wire, 0);
  }
  expect(sent[0].at(-1)).toBe(1);
  session.receive(frame(FRAME.ACK, 0, undefined, HEADER_BYTES + CHUNK_BYTES));
  session.write(chunk);
  expect(sent.at(-1).subarray(HEADER_BYTES).equals(chunk)).toBe(true);
  expect(sent[0].at(-1)).toBe(reused ? 2 : 1);
});
