import { ALWAYS, type Case, define, type Section } from "../case.ts";
import type { FlagName } from "../controls.ts";
import {
  atom,
  binary,
  int,
  list,
  map,
  NIL,
  type Part,
  pid,
  port,
  raw,
  ref,
  tuple,
  u16,
  u32,
} from "../terms.ts";

const NODE = atom("a@b");
const MAX_32 = 2 ** 32 - 1;
const numbers = (count: number): number[] => Array.from({ length: count }, (_, n) => n);

function float(value: number): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeDoubleBE(value);
  return raw(70, bytes);
}

/**
 * A case in which the echo process must return terms unchanged. The terms are built only when the case runs.
 */
function returns(
  number: string,
  since: string,
  what: string,
  terms: () => Record<string, Part>,
  flag?: FlagName,
): Case {
  return define(number, since, `Returns ${what} unchanged.`, async (trial) => {
    const peer = await trial.connect();
    peer.needs(flag);
    await trial.each(terms(), (term) => trial.echoes(peer, term));
  });
}

export const TERMS: Section = {
  name: "terms",
  title: "decoding and encoding the external term format",
  cases: [
    returns("4.1", ALWAYS, "integers of every size", () => ({
      255: 255,
      256: 256,
      "-1": -1,
      "-2^31": -(2 ** 31),
      "2^31": 2 ** 31,
      "2^63": 2n ** 63n,
      "-2^64": -(2n ** 64n),
      "2^2048": 2n ** 2048n,
    })),
    returns("4.2", ALWAYS, "floats", () => ({
      "1.0": float(1),
      "-0.0": float(-0),
      "the smallest float": float(Number.MIN_VALUE),
      "the largest float": float(Number.MAX_VALUE),
    })),
    returns("4.3", "20", "atoms of up to 255 Unicode characters", () => ({
      "an empty atom": "",
      "Latin-1": "é",
      "255 letters": "a".repeat(255),
      "255 characters of four bytes": "\u{1d11e}".repeat(255),
    })),
    returns("4.4", ALWAYS, "binaries and bit strings", () => ({
      "an empty binary": binary(""),
      "three bits": raw(77, u32(1), 3, 0xa0),
      "a megabyte": binary(Buffer.alloc(2 ** 20, "conform")),
    })),
    returns("4.5", ALWAYS, "lists and tuples", () => ({
      "[]": NIL,
      "{}": tuple(),
      "a string": raw(107, u16(3), 0, 128, 255),
      "an improper list": list([1], int(2)),
      "a tuple of 256 elements": tuple(...numbers(256)),
      "a list of 65536 bytes": list(numbers(65_536).map((n) => n & 255)),
      "500 nested tuples": raw(Buffer.alloc(1000, raw(104, 1)), NIL),
    })),
    returns("4.6", "17", "maps", () => ({
      "an empty map": map([]),
      "the keys 1 and 1.0": map([1, float(1)].map((key) => [key, key])),
      "100 keys": map(numbers(100).map((key) => [key, key])),
    })),
    returns("4.7", "23", "funs", () => {
      const rest = raw(
        0,
        Buffer.alloc(16, 1),
        u32(0),
        u32(1),
        atom("m"),
        int(0),
        int(1),
        pid("a@b", 1, 0, 4),
        int(7),
      );
      return {
        "fun m:f/1": raw(113, atom("m"), atom("f"), int(1)),
        "a closure": raw(112, u32(rest.length + 4), rest),
      };
    }),
    returns(
      "4.8",
      "24",
      "pids with a 32-bit id and serial",
      () => ({ "all bits set": pid("a@b", MAX_32, MAX_32, 4) }),
      "V4_NC",
    ),
    returns(
      "4.9",
      "24",
      "ports with a 64-bit id",
      () => ({
        "2^28": port("a@b", 2n ** 28n, 4),
        "2^40": port("a@b", 2n ** 40n, 4),
        "2^40 + 2^31": port("a@b", 2n ** 40n + 2n ** 31n, 4),
        "2^64-1": port("a@b", 2n ** 64n - 1n, 4),
      }),
      "V4_NC",
    ),
    returns(
      "4.10",
      "24",
      "references of five words",
      () => ({ "all bits set": ref("a@b", 4, [0x3ffff, MAX_32, MAX_32, MAX_32, MAX_32]) }),
      "V4_NC",
    ),
    returns(
      "4.11",
      "29",
      "native records",
      () => ({ "one field": raw(67, u32(1), 1, atom("m"), atom("r"), atom("f"), int(1)) }),
      "NATIVE_RECORDS",
    ),
    returns("4.12", ALWAYS, "terms that are encoded with older tags", () => ({
      ATOM_EXT: raw(100, u16(1), 0xe9),
      SMALL_ATOM_EXT: raw(115, 1, 0xe9),
      FLOAT_EXT: raw(99, "1.50000000000000000000e+00".padEnd(31, "\0")),
      PID_EXT: raw(103, NODE, u32(1), u32(2), 3),
      NEW_PORT_EXT: raw(89, NODE, u32(1), u32(4)),
      NEW_REFERENCE_EXT: raw(114, u16(3), NODE, 3, u32(1), u32(2), u32(3)),
    })),
  ],
};
