import { FLAG } from "@isthmus/dist-handshake";
import { ALWAYS, define, type Section } from "../case.ts";
import { expectSame, HEADER, type Peer } from "../peer.ts";
import { list, NIL, type Part, raw, tuple, u16, u32 } from "../terms.ts";
import { PLAIN_FLAGS, type Trial } from "../trial.ts";

const WITH_CACHE = { flags: PLAIN_FLAGS | FLAG.DIST_HDR_ATOM_CACHE };

/**
 * An atom cache slot and the text to store in it. An entry without text refers to the atom already in the
 * slot.
 */
type Entry = readonly [slot: number, text?: string | Buffer];

/** Encodes the atom cache section of a distribution header, starting with the number of atoms. */
export function atoms(entries: readonly Entry[]): Buffer {
  const texts = entries.map(([, text]) => (typeof text === "string" ? Buffer.from(text) : text));
  const isTooLarge = texts.some((text) => text !== undefined && text.length > 255);
  const nibbles = [
    ...entries.map(([slot, text]) => (text === undefined ? 0 : 8) | (slot >> 8)),
    Number(isTooLarge),
  ];
  const flags = Buffer.alloc((entries.length >> 1) + 1);
  for (const [index, nibble] of nibbles.entries()) flags[index >> 1]! |= nibble << (4 * (index & 1));
  const references = entries.map(([slot], index) => {
    const text = texts[index];
    return text === undefined
      ? raw(slot & 255)
      : raw(slot & 255, isTooLarge ? u16(text.length) : text.length, text);
  });
  return raw(entries.length, flags, ...references);
}

/** ATOM_CACHE_REF: a reference to an atom in the header. */
export const cached = (index: number): Buffer => raw(82, index);

async function connect(trial: Trial): Promise<Peer> {
  const peer = await trial.connect(WITH_CACHE);
  peer.needs("DIST_HDR_ATOM_CACHE");
  return peer;
}

/**
 * Sends the echo process a list of references to the header's atoms, and checks that the reply is `expected`.
 */
async function expectAtoms(
  trial: Trial,
  peer: Peer,
  entries: readonly Entry[],
  expected: readonly Part[],
): Promise<void> {
  const tag = peer.newRef();
  const request = peer.request(tag, list(entries.map((_, index) => cached(index))));
  peer.wire.frame(raw(131, 68), atoms(entries), peer.controlTo(trial.process), request);
  expectSame("The echo", await peer.answer(tag), list(expected));
}

/** Checks that the node closes the connection when it receives a message with this header. */
function closesOn(trial: Trial, header: Buffer, unused: Part = ""): Promise<void> {
  return trial.closesOn((peer) => {
    peer.needs("DIST_HDR_ATOM_CACHE");
    peer.wire.frame(raw(131, 68), header, tuple(6, peer.self, unused, "isthmus_conform_missing"), NIL);
  }, WITH_CACHE);
}

export const ATOM_CACHE: Section = {
  name: "atom-cache",
  title: "distribution headers and their atoms",
  cases: [
    define(
      "5.1",
      ALWAYS,
      "Reads and writes distribution headers when DIST_HDR_ATOM_CACHE is negotiated.",
      async (trial) => trial.answers(await connect(trial)),
    ),
    define(
      "5.2",
      ALWAYS,
      "Reads headers with up to 255 new atoms, whether the count is odd or even.",
      async (trial) => {
        const peer = await connect(trial);
        await trial.each({ 1: 1, 2: 2, 3: 3, 254: 254, 255: 255 }, (count) => {
          const texts = Array.from({ length: count }, (_, n) => `conform_${n}`);
          return expectAtoms(
            trial,
            peer,
            texts.map((text, n) => [8 * n, text]),
            texts,
          );
        });
      },
    ),
    define(
      "5.3",
      ALWAYS,
      "Has 2048 atom cache slots, and keeps each atom until its slot is overwritten.",
      async (trial) => {
        const peer = await connect(trial);
        await expectAtoms(
          trial,
          peer,
          [
            [255, "a"],
            [511, "b"],
            [2047, "c"],
          ],
          ["a", "b", "c"],
        );
        await expectAtoms(trial, peer, [[2047], [511, "d"], [255]], ["c", "d", "a"]);
        await expectAtoms(trial, peer, [[511]], ["d"]);
      },
    ),
    define(
      "5.4",
      ALWAYS,
      "Reads two-byte atom lengths when the header has the LongAtoms flag.",
      async (trial) => {
        const [peer, long] = [await connect(trial), "ä".repeat(200)];
        await expectAtoms(trial, peer, [[1, long]], [long]);
        await expectAtoms(
          trial,
          peer,
          [
            [2, "a"],
            [3, long],
          ],
          ["a", long],
        );
      },
    ),
    define(
      "5.5",
      ALWAYS,
      "Accepts cached atoms in control messages and as the node name in a pid.",
      async (trial) => {
        const peer = await connect(trial);
        const self = raw(88, cached(0), u32(1), u32(0), u32(peer.local.creation));
        const header = atoms([
          [1, peer.local.name],
          [2, trial.process],
        ]);
        peer.wire.frame(raw(131, 68), header, tuple(6, self, "", cached(1)), peer.request("tag", self));
        expectSame("The echo", await peer.answer("tag"), peer.self);
      },
    ),
    define("5.6", ALWAYS, "Caches the atoms of a message even if no process receives it.", async (trial) => {
      const peer = await connect(trial);
      peer.wire.frame(raw(131, 68), atoms([[9, "a"]]), peer.controlTo("isthmus_conform_missing"), cached(0));
      await expectAtoms(trial, peer, [[9]], ["a"]);
    }),
    define(
      "5.7",
      ALWAYS,
      "Writes a valid header even if a message has more atoms than fit in a header.",
      async (trial) => {
        const peer = await connect(trial);
        const many = list(["ä".repeat(200), ...Array.from({ length: 300 }, (_, n) => `conform_${n}`)]);
        await trial.each({ "the first message": many, "the repeated message": many }, (term) =>
          trial.echoes(peer, term),
        );
      },
    ),
    define(
      "5.8",
      ALWAYS,
      "Starts each connection with an empty atom cache, and disconnects if a message refers to an empty slot.",
      async (trial) => {
        const before = await connect(trial);
        before.wire.frame(raw(131, 68), atoms([[7, "a"]]), before.controlTo("isthmus_conform_missing"), NIL);
        await trial.answers(before);
        await before.close();
        await trial.closesOn(
          (peer) =>
            peer.wire.frame(raw(131, 68), atoms([[7]]), peer.controlTo("isthmus_conform_missing"), NIL),
          { ...WITH_CACHE, name: before.local.name },
        );
      },
    ),
    define("5.9", ALWAYS, "Closes the connection on an invalid atom in a header.", (trial) => {
      const texts = {
        "text that is not UTF-8": raw(0xff, 0xfe),
        "half of a surrogate pair": raw(0xed, 0xa0, 0x80),
        "256 letters": "a".repeat(256),
      };
      return trial.each(texts, (text) => closesOn(trial, atoms([[7, text]])));
    }),
    define(
      "5.10",
      ALWAYS,
      "Closes the connection if a message refers to an atom that is not in its header.",
      (trial) =>
        trial.each(
          { "a header of one atom": atoms([[7, "a"]]), "a header without atoms": raw(0) },
          (header) => closesOn(trial, header, cached(1)),
        ),
    ),
    define("5.11", ALWAYS, "Closes the connection on an invalid header.", (trial) => {
      const frames = {
        "one byte": raw(131),
        "an unknown tag": raw(131, 71, 0, 0, 0),
        "a truncated header": raw(131, 68, 200, 1, 2, 3),
        "a truncated atom": raw(131, 68, 1, 0x08, 7, 200, 65),
        "a truncated atom with LongAtoms": raw(131, 68, 1, 0x18, 7, 255, 255, 65),
        "nothing but a header": HEADER,
        zeros: Buffer.alloc(1000),
      };
      return trial.each(frames, (frame) =>
        trial.closesOn((peer) => {
          peer.needs("DIST_HDR_ATOM_CACHE");
          peer.wire.frame(frame);
        }, WITH_CACHE),
      );
    }),
    define(
      "5.12",
      ALWAYS,
      "Closes the connection if distribution headers were negotiated but a frame has none (tag 112).",
      (trial) =>
        trial.closesOn((peer) => {
          peer.needs("DIST_HDR_ATOM_CACHE");
          peer.wire.frame(raw(112, 131), peer.controlTo("isthmus_conform_missing"), raw(131, NIL));
        }, WITH_CACHE),
    ),
  ],
};
