import { isUtf8 } from "node:buffer";
import { epmdError } from "./errors.ts";

/**
 * The node type that a node registers with epmd. "normal" is encoded as 77 and "hidden" as 72. epmd does not
 * interpret the number.
 */
export type EpmdNodeType = "normal" | "hidden" | number;

/** What epmd stores about a node. */
export interface EpmdNodeInfo {
  /** The part of the node name before `@`. */
  readonly name: string;
  /** The port on which the node accepts distribution connections. */
  readonly port: number;
  /**
   * A BEAM node always registers as "normal", even a hidden node. A C node (erl_interface) registers as
   * "hidden".
   */
  readonly nodeType: EpmdNodeType;
  /** The transport protocol. 0 means TCP, over either IPv4 or IPv6. */
  readonly protocol: number;
  /** The highest and lowest distribution protocol versions. Nodes on OTP 25 to 29 announce 6 and 5. */
  readonly highVersion: number;
  readonly lowVersion: number;
  /** Arbitrary data that the node registered. A BEAM leaves it empty. */
  readonly extra: Buffer;
}

const NORMAL = 77;
const HIDDEN = 72;

export function encodeNodeType(type: EpmdNodeType): number {
  return type === "normal" ? NORMAL : type === "hidden" ? HIDDEN : checkInteger("nodeType", type, 0, 255);
}

export function decodeNodeType(byte: number): EpmdNodeType {
  return byte === NORMAL ? "normal" : byte === HIDDEN ? "hidden" : byte;
}

/**
 * Returns `value` when it is an integer from `least` to `most`.
 * @throws IsthmusError `EPMD_OPTIONS_INVALID`
 */
export function checkInteger(what: string, value: number, least: number, most: number): number {
  if (Number.isInteger(value) && value >= least && value <= most) return value;
  throw epmdError(
    "EPMD_OPTIONS_INVALID",
    `${what} is ${value}, but must be an integer from ${least} to ${most}. Correct the option.`,
    { context: { what, value } },
  );
}

/** The maximum length of a name, in characters and in UTF-8 bytes (epmd's `MAXSYMLEN`). */
export const MAX_NAME_CHARACTERS = 255;
export const MAX_NAME_BYTES = 1020;

/** Whether epmd accepts this name for registration. Even an empty name is accepted. */
export function isRegistrableName(name: Buffer): boolean {
  return name.length <= MAX_NAME_BYTES && isUtf8(name) && countCharacters(name) <= MAX_NAME_CHARACTERS;
}

/** Counts the characters in valid UTF-8, by skipping continuation bytes. */
export function countCharacters(utf8: Buffer): number {
  let count = 0;
  for (const byte of utf8) if ((byte & 0xc0) !== 0x80) count++;
  return count;
}

/** Encodes a name for a request. @throws IsthmusError `EPMD_NAME_INVALID` */
export function encodeName(name: string): Buffer {
  const bytes = Buffer.from(name, "utf8");
  const problem =
    name.length === 0
      ? "it is empty"
      : name.includes("\0")
        ? "it contains a NUL"
        : name.includes("@")
          ? "it includes the host"
          : bytes.toString("utf8") !== name
            ? "it is not well-formed Unicode"
            : isRegistrableName(bytes)
              ? undefined
              : `it is longer than ${MAX_NAME_CHARACTERS} characters`;
  if (problem !== undefined) {
    const shown = JSON.stringify(name.slice(0, 300));
    throw epmdError(
      "EPMD_NAME_INVALID",
      `${shown} cannot be registered with epmd: ${problem}. Use the part of the node name before '@'.`,
      { context: { name: name.slice(0, 300) } },
    );
  }
  return bytes;
}
