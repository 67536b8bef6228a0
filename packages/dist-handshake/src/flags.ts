/**
 * The 64 capability flags of the distribution handshake (OTP `dist.hrl`, `dist.h`). A connection
 * uses the flags that both sides send. Unknown flags are ignored.
 */
export const FLAG = {
  /**
   * The node is visible, and takes part in the full mesh and in `global`. Hidden nodes do not set this flag.
   */
  PUBLISHED: 0x1n,
  /** Obsolete; never set it. */
  ATOM_CACHE: 0x2n,
  EXTENDED_REFERENCES: 0x4n,
  /** Process monitors (control messages 19, 20, 21 and 28). */
  DIST_MONITOR: 0x8n,
  FUN_TAGS: 0x10n,
  /** Monitors by registered name. A BEAM uses monitors only if `DIST_MONITOR` is set too. */
  DIST_MONITOR_NAME: 0x20n,
  /** Obsolete; never set it. */
  HIDDEN_ATOM_CACHE: 0x40n,
  NEW_FUN_TAGS: 0x80n,
  EXTENDED_PIDS_PORTS: 0x100n,
  EXPORT_PTR_TAG: 0x200n,
  BIT_BINARIES: 0x400n,
  NEW_FLOATS: 0x800n,
  UNICODE_IO: 0x1000n,
  /**
   * Distribution headers with an atom cache. Messages must then be decoded in the order in which they arrive.
   */
  DIST_HDR_ATOM_CACHE: 0x2000n,
  SMALL_ATOM_TAGS: 0x4000n,
  UTF8_ATOMS: 0x10000n,
  MAP_TAG: 0x20000n,
  BIG_CREATION: 0x40000n,
  /** Messages to a pid carry the sender's pid (control messages 22 and 23). */
  SEND_SENDER: 0x80000n,
  BIG_SEQTRACE_LABELS: 0x100000n,
  /** Exit reasons are sent after the control message instead of inside it (control messages 24 to 28). */
  EXIT_PAYLOAD: 0x400000n,
  /** Large messages can be split into fragments. This also turns on distribution headers. */
  FRAGMENTS: 0x800000n,
  /**
   * The handshake format that OTP 23 introduced, in which the name and challenge messages have the tag `N`.
   */
  HANDSHAKE_23: 0x1000000n,
  /** The unlink protocol with acknowledgements (control messages 35 and 36). */
  UNLINK_ID: 0x2000000n,
  /** A shorthand for all the flags in {@link MANDATORY_25}. */
  MANDATORY_25_DIGEST: 0x4000000n,
  /** Remote spawn requests (control messages 29 to 32). */
  SPAWN: 1n << 32n,
  /** The initiator asks for a node name (dynamic node name). */
  NAME_ME: 2n << 32n,
  /** Pids and ports with 64 bits of data, and references with up to five words. */
  V4_NC: 4n << 32n,
  /** Messages to process aliases (control messages 33 and 34). */
  ALIAS: 8n << 32n,
  /** Priority messages and other alternate-action signals (control message 37, since OTP 28). */
  ALTACT_SIG: 0x20n << 32n,
  /** Native records (term tag 67, since OTP 29). */
  NATIVE_RECORDS: 0x40n << 32n,
  /**
   * Marks the node as an Isthmus bridge, so that other Isthmus nodes do not treat it as a BEAM. For example,
   * a bridge's pids share one node name but have many different creations. A BEAM ignores this flag. We use
   * bit 61, because Ergo (a Go implementation) uses bits 62 and 63.
   */
  BRIDGE: 1n << 61n,
} as const;

/** The flags that OTP 25 and later require. `MANDATORY_25_DIGEST` stands for all of them. */
export const MANDATORY_25: bigint =
  FLAG.EXTENDED_REFERENCES |
  FLAG.FUN_TAGS |
  FLAG.NEW_FUN_TAGS |
  FLAG.EXTENDED_PIDS_PORTS |
  FLAG.EXPORT_PTR_TAG |
  FLAG.BIT_BINARIES |
  FLAG.NEW_FLOATS |
  FLAG.UTF8_ATOMS |
  FLAG.MAP_TAG |
  FLAG.BIG_CREATION |
  FLAG.HANDSHAKE_23;

/** The flags that OTP 26 and later require. */
export const MANDATORY_26: bigint = MANDATORY_25 | FLAG.V4_NC | FLAG.UNLINK_ID;

/**
 * The flags that we require of a peer by default. Nodes written in C, Java, Go and Python have these flags,
 * but OTP 22 and older do not.
 */
export const REQUIRED_DEFAULT: bigint = MANDATORY_25;

/**
 * The flags of a hidden node that uses pass-through framing, in which each message is `112, control, payload`
 * with no atom cache or fragments. OTP 25 to 29 accept these flags.
 */
export const HIDDEN_PASS_THROUGH: bigint =
  MANDATORY_26 |
  FLAG.DIST_MONITOR |
  FLAG.DIST_MONITOR_NAME |
  FLAG.UNICODE_IO |
  FLAG.SMALL_ATOM_TAGS |
  FLAG.SEND_SENDER |
  FLAG.BIG_SEQTRACE_LABELS |
  FLAG.EXIT_PAYLOAD |
  FLAG.MANDATORY_25_DIGEST |
  FLAG.SPAWN |
  FLAG.ALIAS;

/**
 * All the flags of a hidden OTP 29 node, including the atom cache, fragments, native records and priority
 * messages.
 */
export const HIDDEN_FULL: bigint =
  HIDDEN_PASS_THROUGH | FLAG.DIST_HDR_ATOM_CACHE | FLAG.FRAGMENTS | FLAG.ALTACT_SIG | FLAG.NATIVE_RECORDS;

/** Adds the flags that `MANDATORY_25_DIGEST` stands for, if it is set. */
export function expandFlags(flags: bigint): bigint {
  return (flags & FLAG.MANDATORY_25_DIGEST) === 0n ? flags : flags | MANDATORY_25;
}

/** Returns the names of the flags that are set, lowest bit first. Unknown flags come last, as `BIT_n`. */
export function flagNames(flags: bigint): string[] {
  const names: string[] = [];
  let rest = BigInt.asUintN(64, flags);
  for (const [name, bit] of Object.entries(FLAG)) {
    if ((rest & bit) === 0n) continue;
    names.push(name);
    rest &= ~bit;
  }
  for (let n = 0; rest !== 0n; n++, rest >>= 1n) if ((rest & 1n) !== 0n) names.push(`BIT_${n}`);
  return names;
}

/** Returns the names of the flags that OTP 26 and later require but that are missing from `flags`. */
export function missingMandatory(flags: bigint): string[] {
  return flagNames(MANDATORY_26 & ~expandFlags(flags));
}

/**
 * Whether a node with these flags runs OTP 23 or older. Those releases have an atom cache but lack V4_NC. The
 * atom cache distinguishes them from non-BEAM nodes, which may also lack V4_NC.
 */
export function isOldRelease(flags: bigint): boolean {
  return (flags & (FLAG.DIST_HDR_ATOM_CACHE | FLAG.V4_NC)) === FLAG.DIST_HDR_ATOM_CACHE;
}
