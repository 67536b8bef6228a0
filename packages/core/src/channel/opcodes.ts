/** Control message numbers (`enum dop` of erts `dist.h`). */
export const OP = {
  LINK: 1,
  SEND: 2,
  EXIT: 3,
  UNLINK: 4,
  REG_SEND: 6,
  GROUP_LEADER: 7,
  EXIT2: 8,
  SEND_TT: 12,
  EXIT_TT: 13,
  REG_SEND_TT: 16,
  EXIT2_TT: 18,
  MONITOR_P: 19,
  DEMONITOR_P: 20,
  MONITOR_P_EXIT: 21,
  SEND_SENDER: 22,
  SEND_SENDER_TT: 23,
  PAYLOAD_EXIT: 24,
  PAYLOAD_EXIT_TT: 25,
  PAYLOAD_EXIT2: 26,
  PAYLOAD_EXIT2_TT: 27,
  PAYLOAD_MONITOR_P_EXIT: 28,
  SPAWN_REQUEST: 29,
  SPAWN_REQUEST_TT: 30,
  SPAWN_REPLY: 31,
  SPAWN_REPLY_TT: 32,
  ALIAS_SEND: 33,
  ALIAS_SEND_TT: 34,
  UNLINK_ID: 35,
  UNLINK_ID_ACK: 36,
  ALTACT_SIG_SEND: 37,
} as const;

/** Flags of `ALTACT_SIG_SEND` (OTP 28+). Unknown flags are ignored. */
export const ALTACT = { PRIO: 1, TOKEN: 2, ALIAS: 4, NAME: 8, EXIT: 16 } as const;

/** Kinds of signals, independent of the control message that carries them. */
export const SIGNAL = {
  /** A message to a pid, a registered name (an atom) or an alias (a reference). The body is the message. */
  SEND: 1,
  LINK: 2,
  /**
   * Removes a link. If the signal has an ID, it must be acknowledged. Nodes that are not BEAMs may omit the
   * ID.
   */
  UNLINK: 3,
  UNLINK_ACK: 4,
  /** A linked process has exited. The body is the exit reason. */
  EXIT: 5,
  /**
   * An exit signal from `exit/2`, sent to a pid or (since OTP 28) to a name or an alias. The body is the exit
   * reason.
   */
  EXIT2: 6,
  GROUP_LEADER: 7,
  /** A process starts to monitor a pid or a registered name, as with `monitor/2`. */
  MONITOR: 8,
  DEMONITOR: 9,
  /** A monitored process has exited. The body is the exit reason. */
  DOWN: 10,
  /** A `spawn_request`. The body is the argument list. */
  SPAWN_REQUEST: 11,
  SPAWN_REPLY: 12,
} as const;

/** One of {@link SIGNAL}. */
export type SignalKind = (typeof SIGNAL)[keyof typeof SIGNAL];

/** The name of a signal, for logs. */
export function signalName(kind: number): string {
  for (const [name, value] of Object.entries(SIGNAL)) if (value === kind) return name.toLowerCase();
  return `signal ${kind}`;
}
