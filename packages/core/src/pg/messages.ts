import { atom, type Pid, type Term, TermMap, type TermReader, type Tuple, tuple } from "@isthmus/etf";
import { pidKey } from "@isthmus/etf/raw";
import { GEN_CAST } from "../calls/gen-messages.ts";
import { coreError } from "../errors.ts";
import { groupKey } from "./group-key.ts";
import type { PgEvent, Steps } from "./groups.ts";

// Messages between the scope processes of pg (kernel `pg.erl`, and `data_publisher.erl` of OTP 29).

const DISCOVER = atom("discover");
const SYNC = atom("sync");
const LOCAL_DATA = atom("local_data");
const JOIN = atom("join");
const LEAVE = atom("leave");
const UPDATE = atom("update");
// Tags of the external term format.
const NIL = 106;
const STRING = 107;
const LIST = 108;
const MAP = 116;

/** The newest protocol version, which OTP 29 uses. OTP 25 to 28 use version 0. */
const NEWEST_VERSION = 1;

/** Members that join and leave one group. */
export interface Change {
  readonly group: Term;
  readonly add: readonly Pid[];
  readonly remove: readonly Pid[];
}

/** An event, and the key of its group. */
export type KeyedEvent = readonly [event: PgEvent, key: string];

/** For each group key, the members that join and the members that leave. Joins are applied first. */
type Changes = Map<string, { readonly add: Pid[]; readonly remove: Pid[] }>;

/** A message from the scope process `peer` of another node. */
export type PgMessage =
  | { readonly type: "discover"; readonly peer: Pid; readonly version: number }
  | { readonly type: "sync"; readonly peer: Pid; readonly groups: ReadonlyMap<string, readonly Pid[]> }
  | { readonly type: "update"; readonly peer: Pid; readonly changes: Changes }
  | {
      readonly type: "leave";
      readonly peer: Pid;
      readonly pids: readonly Pid[];
      /** For each group key, how many times the group is listed. All `pids` leave the group that many times. */
      readonly groups: ReadonlyMap<string, number>;
    };

/** Reads a group name. @returns its key, or undefined if the group is to be ignored */
export type KeyReader = (reader: TermReader) => string | undefined;

/**
 * Reads a message sent to a scope process. If the message lists a group without members, we skip the group's name.
 * Empty groups do not count against any limit, so decoding their names would let a sender cause unlimited work.
 * @throws IsthmusError if the message is invalid
 */
export function* readMessage(reader: TermReader, keyOf: KeyReader): Steps<PgMessage> {
  const changes: Changes = new Map();
  function* change(hasRemoved: boolean): Steps {
    const name = reader.offset;
    reader.skip();
    const add = yield* pidList(reader);
    const remove = hasRemoved ? yield* pidList(reader) : [];
    if (add.length + remove.length === 0) return;
    const end = reader.offset;
    reader.offset = name;
    const key = keyOf(reader);
    reader.offset = end;
    if (key === undefined) return;
    // Merge the changes for each group, because a `Map` gets slow when the same key is added and deleted
    // repeatedly.
    const known = changes.get(key);
    if (known === undefined) changes.set(key, { add, remove });
    else {
      for (const pid of add) known.add.push(pid);
      for (const pid of remove) known.remove.push(pid);
    }
  }
  let size = reader.tupleHeader();
  let kind = reader.atom();
  if (kind === GEN_CAST) {
    size = reader.tupleHeader();
    kind = reader.atom();
  }
  const peer = reader.pid();
  switch (`${kind.text}/${size}`) {
    case "discover/2":
      return { type: "discover", peer, version: 0 };
    case "discover/3":
      return { type: "discover", peer, version: reader.integer() >= NEWEST_VERSION ? NEWEST_VERSION : 0 };
    case "sync/3":
      yield* elements(reader, LIST, () => tupleOf(reader, 2, () => change(false)));
      return sync(peer, changes);
    case "local_data/4":
      reader.skip();
      yield* elements(reader, MAP, () => change(false));
      return sync(peer, changes);
    case "join/4":
      yield* change(false);
      break;
    case "leave/4": {
      const pids = yield* pidList(reader);
      const groups = new Map<string, number>();
      const leave = (key = keyOf(reader)): undefined => {
        if (key !== undefined) groups.set(key, (groups.get(key) ?? 0) + 1);
      };
      // A BEAM encodes a list of small integers as a string.
      if (reader.bytes[reader.offset] === STRING)
        for (const name of reader.term() as number[]) leave(groupKey(name));
      else yield* elements(reader, LIST, () => leave());
      return { type: "leave", peer, pids, groups };
    }
    case "update/3":
      yield* elements(reader, LIST, () => tupleOf(reader, 3, () => change(true)));
      break;
    default:
      throw invalid();
  }
  return { type: "update", peer, changes };
}

/**
 * Builds the message that asks a peer for its members and all later changes. Version 0 is sent without a
 * version field, because that field crashes OTP 25.
 */
export function discover(self: Pid, version: number): Tuple {
  return version === 0 ? tuple(DISCOVER, self) : tuple(DISCOVER, self, version);
}

/** Builds the message that lists all of our node's members. */
export function allGroups(self: Pid, version: number, groups: (readonly [Term, readonly Pid[]])[]): Tuple {
  if (version > 0) return tuple(GEN_CAST, tuple(LOCAL_DATA, self, version, new TermMap(groups)));
  const list = groups.map(([group, pids]) => tuple(group, pids));
  return tuple(GEN_CAST, tuple(SYNC, self, list));
}

/** Builds the messages that announce a change to one group. */
export function changed(self: Pid, version: number, { group, add, remove }: Change): Tuple[] {
  if (add.length + remove.length === 0) return [];
  if (version > 0) return [tuple(UPDATE, self, [tuple(group, add, remove)])];
  return [
    ...(add.length > 0 ? [tuple(JOIN, self, group, add)] : []),
    ...(remove.length > 0 ? [tuple(LEAVE, self, remove, [group])] : []),
  ];
}

/** Merges events into one change per group. A join and a leave of the same member cancel out. */
export function* mergeEvents(events: readonly KeyedEvent[]): Steps<Change[]> {
  const groups = new Map<string, { group: Term; members: Map<string, { pid: Pid; times: number }> }>();
  for (const [{ type, group, pids }, key] of events) {
    const known = groups.get(key) ?? { group, members: new Map() };
    groups.set(key, known);
    for (const pid of pids) {
      const id = pidKey(pid);
      const times = known.members.get(id)?.times ?? 0;
      known.members.set(id, { pid, times: type === "join" ? times + 1 : times - 1 });
    }
    yield;
  }
  const changes: Change[] = [];
  for (const { group, members } of groups.values()) {
    const pids = (sign: number): Pid[] =>
      [...members.values()].flatMap(({ pid, times }) => new Array<Pid>(Math.max(0, times * sign)).fill(pid));
    changes.push({ group, add: pids(1), remove: pids(-1) });
    yield;
  }
  return changes;
}

function sync(peer: Pid, changes: Changes): PgMessage {
  return { type: "sync", peer, groups: new Map(Array.from(changes, ([key, { add }]) => [key, add])) };
}

/** Reads a single pid or a list of pids. */
function* pidList(reader: TermReader): Steps<Pid[]> {
  const tag = reader.bytes[reader.offset];
  if (tag !== LIST && tag !== NIL) return [reader.pid()];
  const pids: Pid[] = [];
  yield* elements(reader, LIST, () => {
    pids.push(reader.pid());
    return undefined;
  });
  return pids;
}

function tupleOf(reader: TermReader, size: number, read: () => Steps): Steps {
  if (reader.tupleHeader() !== size) throw invalid();
  return read();
}

/** Reads a proper list or a map, and calls `read` for each element or entry. */
function* elements(reader: TermReader, tag: typeof LIST | typeof MAP, read: () => Steps | undefined): Steps {
  const { bytes, offset, end } = reader;
  if (bytes[offset] === tag && end - offset >= 5) {
    reader.offset += 5;
    for (let left = bytes.readUInt32BE(offset + 1); left > 0; left--) {
      const steps = read();
      if (steps !== undefined) yield* steps;
      yield;
    }
    if (tag === MAP) return;
  } else if (tag === MAP) throw invalid();
  if (bytes[reader.offset++] !== NIL || reader.offset > end) throw invalid();
}

function invalid(): Error {
  return coreError(
    "CONTROL_MALFORMED",
    "A pg scope received an invalid message. Check the node that sent the message.",
  );
}
