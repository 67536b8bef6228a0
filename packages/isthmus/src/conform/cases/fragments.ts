import { FLAG } from "@isthmus/dist-handshake";
import { type Case, define, type Section } from "../case.ts";
import { bytesFrom, expectSame, type Peer } from "../peer.ts";
import { HEADER_FLAGS } from "../signals.ts";
import { binary, NIL, raw, tuple, u64 } from "../terms.ts";
import { PLAIN_FLAGS, type Trial } from "../trial.ts";
import { atoms, cached } from "./atom-cache.ts";

const WITH_FRAGMENTS = { flags: PLAIN_FLAGS | HEADER_FLAGS };
const WITHOUT_CACHE = { flags: PLAIN_FLAGS | FLAG.FRAGMENTS };
const MISSING = "isthmus_conform_missing";
/** The size of a BEAM's fragments. */
const SIZE = 65_536;
const binaryOf = (bytes: number): Buffer => binary(Buffer.alloc(bytes, "conform"));

const first = (id: bigint, count: number, header = raw(0)) =>
  raw(131, 69, u64(id), u64(BigInt(count)), header);
const next = (id: bigint, number: number) => raw(131, 70, u64(id), u64(BigInt(number)));

/** Builds the frames for a signal whose payload is split into fragments of `size` bytes. */
function fragments(id: bigint, control: Buffer, payload: Buffer, size: number, header?: Buffer): Buffer[] {
  const count = Math.ceil(payload.length / size);
  return Array.from({ length: count }, (_, n) =>
    raw(
      n === 0 ? raw(first(id, count, header), control) : next(id, count - n),
      payload.subarray(n * size, (n + 1) * size),
    ),
  );
}

function send(peer: Peer, frames: readonly Buffer[]): void {
  for (const frame of frames) peer.wire.frame(frame);
}

async function connect(trial: Trial, flags = WITH_FRAGMENTS): Promise<Peer> {
  const peer = await trial.connect(flags);
  peer.needs("FRAGMENTS");
  return peer;
}

/** Defines a case that calls the echo process and expects a reply. `cut` splits the call into frames. */
function reads(number: string, says: string, cut: (control: Buffer, payload: Buffer) => Buffer[]): Case {
  return define(number, "22", says, async (trial) => {
    const peer = await connect(trial);
    send(peer, cut(peer.controlTo(trial.process), peer.request("tag", binaryOf(20))));
    expectSame("The echo", await peer.answer("tag"), binaryOf(20));
  });
}

function closesOn(
  trial: Trial,
  frames: (control: Buffer) => Buffer[],
  flags = WITH_FRAGMENTS,
): Promise<void> {
  return trial.closesOn((peer) => {
    peer.needs("FRAGMENTS");
    send(peer, frames(peer.controlTo(MISSING)));
  }, flags);
}

export const FRAGMENTS: Section = {
  name: "fragments",
  title: "large signals in fragments",
  cases: [
    reads("6.1", "Reassembles a payload that is split at every byte.", (control, payload) =>
      fragments(1n, control, payload, 1),
    ),
    reads("6.2", "Accepts a message that consists of one fragment.", (control, payload) => [
      raw(first(1n, 1), control, payload),
    ]),
    reads("6.3", "Accepts fragments without payload, and ticks between fragments.", (control, payload) => [
      raw(first(1n, 4), control),
      next(1n, 3),
      raw(),
      raw(next(1n, 2), payload),
      next(1n, 1),
    ]),
    define(
      "6.4",
      "22",
      "Reassembles interleaved messages, using all 64 bits of their sequence ids.",
      async (trial) => {
        const peer = await connect(trial);
        const ids = [1n, 2n ** 32n + 1n, 2n ** 63n + 1n];
        const sequences = ids.map((id, n) => {
          const control = tuple(...peer.elements("REG_SEND", { from: peer.pid(2 + n), to: trial.process }));
          return fragments(id, control, peer.request(n, binaryOf(100 + n)), 50);
        });
        send(
          peer,
          sequences.map((frames) => frames.shift()!),
        );
        await trial.answers(peer);
        while (sequences.some(({ length }) => length > 0))
          send(
            peer,
            sequences.flatMap((frames) => frames.splice(0, 1)),
          );
        for (const n of ids.keys()) expectSame("The echo", await peer.answer(n), binaryOf(100 + n));
      },
    ),
    reads("6.5", "Allows the id of a finished sequence to be reused.", (control, payload) => [
      ...fragments(1n, control, binaryOf(20), 10),
      ...fragments(1n, control, payload, 10),
    ]),
    define(
      "6.6",
      "22",
      "Decodes a fragmented message correctly even if its atom cache slots are overwritten between fragments.",
      async (trial) => {
        const peer = await connect(trial);
        peer.needs("DIST_HDR_ATOM_CACHE");
        const frames = fragments(
          1n,
          peer.controlTo(trial.process),
          peer.request("tag", cached(0)),
          20,
          atoms([[7, "a"]]),
        );
        frames.splice(1, 0, raw(131, 68, atoms([[7, "b"]]), tuple(6, peer.pid(2), "", MISSING), NIL));
        send(peer, frames);
        expectSame("The echo", await peer.answer("tag"), "a");
      },
    ),
    define(
      "6.7",
      "22",
      "Echoes a large message in valid fragments, with and without the atom cache.",
      (trial) =>
        trial.each({ "an atom cache": WITH_FRAGMENTS, "no atom cache": WITHOUT_CACHE }, async (flags) =>
          trial.echoes(await connect(trial, flags), binaryOf(4 * SIZE)),
        ),
    ),
    define("6.8", "22", "Reassembles the fragments of an exit reason.", async (trial) => {
      const peer = await connect(trial);
      peer.needs("EXIT_PAYLOAD");
      const to = await trial.worker(peer);
      send(peer, fragments(1n, tuple(...peer.elements("PAYLOAD_EXIT2", { to })), binaryOf(100), 30));
      await trial.expectExits(peer, to, binaryOf(100));
    }),
    define("6.9", "22", "Closes the connection on fragments that are out of order.", (trial) => {
      const variants: Record<string, (control: Buffer) => Buffer[]> = {
        "no first fragment": () => [raw(next(9n, 1), NIL)],
        "two first fragments": (control) => [raw(first(9n, 3), control), raw(first(9n, 3), control)],
        "a skipped fragment number": (control) => [raw(first(9n, 3), control), raw(next(9n, 1), NIL)],
        "a repeated fragment number": (control) => [raw(first(9n, 4), control), next(9n, 3), next(9n, 3)],
        "more fragments than were announced": (control) => [
          raw(first(9n, 2), control),
          raw(next(9n, 1), NIL),
          next(9n, 0),
        ],
        "a truncated header": () => [raw(131, 69, 0, 0)],
      };
      return trial.each(variants, (frames) => closesOn(trial, frames));
    }),
    define(
      "6.10",
      "25.3.2.8",
      "Drops a fragmented message to a deactivated alias, such as a late reply to a call.",
      async (trial) => {
        const peer = await connect(trial);
        peer.needs("ALIAS");
        const worker = await trial.worker(peer);
        const to = bytesFrom(await trial.ask(peer, worker, "alias"));
        const control = tuple(...peer.elements("ALIAS_SEND", { to }));
        for (let n = 0; n < 20; n++) send(peer, fragments(1n, control, binaryOf(16 * SIZE), SIZE));
        await trial.ask(peer, worker, "exits");
      },
      { onRequest: "dangerous", fault: { erts: [["14.0", "14.2"]], fixed: "OTP 26.2 fixes it." } },
    ),
    define(
      "6.11",
      "29.0.6",
      "Delivers a priority message that comes in fragments.",
      async (trial) => {
        const peer = await connect(trial);
        peer.needs("ALTACT_SIG");
        const worker = await trial.worker(peer);
        for (let n = 0; n < 20; n++) {
          const to = bytesFrom(await trial.ask(peer, worker, "alias"));
          const control = tuple(...peer.elements("ALTACT_SIG_SEND", { flags: 5, to }));
          send(peer, fragments(1n, control, peer.request(n, binaryOf(2 * SIZE)), SIZE));
          expectSame("The echo", await peer.answer(n), binaryOf(2 * SIZE));
        }
      },
      { onRequest: "dangerous", fault: { erts: [["16.0", "17.0.6"]], fixed: "OTP 29.0.6 fixes it." } },
    ),
  ],
};
