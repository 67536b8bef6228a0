// The control messages of the distribution protocol, as a table from which the cases build and parse them.

import type { FLAG } from "@isthmus/dist-handshake";

export type FlagName = keyof typeof FLAG;

/** The meaning of a control message. For example, SEND and REG_SEND both have the kind `send`. */
export type Kind =
  | "send"
  | "link"
  | "unlink"
  | "unlink_ack"
  | "exit"
  | "exit2"
  | "group_leader"
  | "monitor"
  | "demonitor"
  | "down"
  | "spawn"
  | "spawned";

/** An element of a control message. `body` is the message, exit reason or list of arguments. */
export type Field =
  | "from"
  | "to"
  | "ref"
  | "id"
  | "flags"
  | "token"
  | "unused"
  | "leader"
  | "function"
  | "options"
  | "result"
  | "body";

/** A control message of the protocol. */
export interface Control {
  readonly op: number;
  readonly name: string;
  readonly kind: Kind;
  /** The elements of the tuple that follow the operation code. */
  readonly fields: readonly Field[];
  /** Whether the body is a separate term that follows the control message. */
  readonly hasPayload: boolean;
  /** The distribution flag that both nodes must announce before they use this message. */
  readonly flag: FlagName | undefined;
}

/**
 * Each row has the operation code, name, kind, fields and required flag. A `+` means that a payload follows
 * the control message.
 */
const ROWS = [
  [1, "LINK", "link", "from to"],
  [2, "SEND", "send", "unused to +"],
  [3, "EXIT", "exit", "from to body"],
  [4, "UNLINK", "unlink", "from to"],
  [6, "REG_SEND", "send", "from unused to +"],
  [7, "GROUP_LEADER", "group_leader", "from to"],
  [8, "EXIT2", "exit2", "from to body"],
  [12, "SEND_TT", "send", "unused to token +"],
  [13, "EXIT_TT", "exit", "from to token body"],
  [16, "REG_SEND_TT", "send", "from unused to token +"],
  [18, "EXIT2_TT", "exit2", "from to token body"],
  [19, "MONITOR_P", "monitor", "from to ref", "DIST_MONITOR"],
  [20, "DEMONITOR_P", "demonitor", "from to ref", "DIST_MONITOR"],
  [21, "MONITOR_P_EXIT", "down", "from to ref body", "DIST_MONITOR"],
  [22, "SEND_SENDER", "send", "from to +", "SEND_SENDER"],
  [23, "SEND_SENDER_TT", "send", "from to token +", "SEND_SENDER"],
  [24, "PAYLOAD_EXIT", "exit", "from to +", "EXIT_PAYLOAD"],
  [25, "PAYLOAD_EXIT_TT", "exit", "from to token +", "EXIT_PAYLOAD"],
  [26, "PAYLOAD_EXIT2", "exit2", "from to +", "EXIT_PAYLOAD"],
  [27, "PAYLOAD_EXIT2_TT", "exit2", "from to token +", "EXIT_PAYLOAD"],
  [28, "PAYLOAD_MONITOR_P_EXIT", "down", "from to ref +", "EXIT_PAYLOAD"],
  [29, "SPAWN_REQUEST", "spawn", "ref from leader function options +", "SPAWN"],
  [30, "SPAWN_REQUEST_TT", "spawn", "ref from leader function options token +", "SPAWN"],
  [31, "SPAWN_REPLY", "spawned", "ref to flags result", "SPAWN"],
  [32, "SPAWN_REPLY_TT", "spawned", "ref to flags result token", "SPAWN"],
  [33, "ALIAS_SEND", "send", "from to +", "ALIAS"],
  [34, "ALIAS_SEND_TT", "send", "from to token +", "ALIAS"],
  [35, "UNLINK_ID", "unlink", "id from to", "UNLINK_ID"],
  [36, "UNLINK_ID_ACK", "unlink_ack", "id from to", "UNLINK_ID"],
  [37, "ALTACT_SIG_SEND", "send", "flags from to +", "ALTACT_SIG"],
] as const satisfies readonly (readonly [number, string, Kind, string, FlagName?])[];

export type ControlName = (typeof ROWS)[number][1];

/** Every control message, by name. */
export const CONTROLS = Object.fromEntries(
  ROWS.map(([op, name, kind, form, flag]): [ControlName, Control] => {
    const fields = form.split(" ").filter((field) => field !== "+") as Field[];
    return [name, { op, name, kind, fields, hasPayload: form.endsWith("+"), flag }];
  }),
) as Readonly<Record<ControlName, Control>>;
