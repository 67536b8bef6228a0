// Reads the messages of other nodes' scope processes (see `messages.ts`).
//
// One message can list millions of members, far more than a node may announce. So nothing here grows with the
// message. Joins and leaves are handed over in batches, and a full list is cut off at the limits.

import type { Pid, TermReader } from "@isthmus/etf";
import { GEN_CAST } from "../calls/gen-messages.ts";
import { coreError } from "../errors.ts";
import { groupKey } from "./group-key.ts";
import type { Steps } from "./groups.ts";
import { NEWEST_VERSION } from "./messages.ts";
import type { CompletePgOptions } from "./options.ts";

// Tags of the external term format.
const NIL = 106;
const STRING = 107;
const LIST = 108;
const MAP = 116;

/** A batch ends when it has this many members, or this many bytes of group keys. */
const BATCH = { members: 50_000, nameBytes: 4 * 1024 * 1024 };

const ONLY_JOINS = ["add"] as const;
const BOTH_SIDES = ["add", "remove"] as const;

/** For each group key, the members that join and the members that leave. Joins are applied first. */
type Changes = Map<string, { readonly add: Pid[]; readonly remove: Pid[] }>;

/** A message from the scope process `peer` of another node, or a batch of such a message. */
export type PgMessage =
  | { readonly type: "discover"; readonly peer: Pid; readonly version: number }
  | {
      readonly type: "sync";
      readonly peer: Pid;
      readonly groups: ReadonlyMap<string, readonly Pid[]>;
      /** The number of members that were left out because of the limits. */
      readonly refused: number;
      /** The size of the whole message. */
      readonly bytes: number;
    }
  | { readonly type: "update"; readonly peer: Pid; readonly changes: Changes; readonly refused: number }
  | {
      readonly type: "leave";
      readonly peer: Pid;
      readonly pids: readonly Pid[];
      /**
       * For each group key, how many times the group is listed. All `pids` leave the group that many times.
       */
      readonly groups: ReadonlyMap<string, number>;
    };

/** The scope that a message is read for. */
export interface PgReceiver {
  /** Whether `peer` has members in the group with this key. */
  hasMembers(peer: Pid, key: string): boolean;
  receive(message: PgMessage): Steps;
}

type ReadOptions = Pick<CompletePgOptions, "keyOf" | "maxMembers" | "maxNameBytes">;

/**
 * Reads a message that was sent to a scope process, and hands it to `receiver`.
 * @throws IsthmusError if the message is invalid. Batches before the invalid part have been handed over.
 */
export function* readMessage(reader: TermReader, options: ReadOptions, receiver: PgReceiver): Steps {
  let size = reader.tupleHeader();
  let kind = reader.atom();
  if (kind === GEN_CAST) {
    size = reader.tupleHeader();
    kind = reader.atom();
  }
  const peer = reader.pid();
  const form = `${kind.text}/${size}`;
  if (form === "discover/2" || form === "discover/3") {
    const version = size === 3 && reader.integer() >= NEWEST_VERSION ? NEWEST_VERSION : 0;
    return yield* receiver.receive({ type: "discover", peer, version });
  }
  if (form === "leave/4") return yield* readLeave(reader, options, receiver, peer);
  const changes = new ChangeReader(
    reader,
    options,
    receiver,
    peer,
    form === "sync/3" || form === "local_data/4",
  );
  if (form === "sync/3") yield* elements(reader, LIST, () => tupleOf(reader, 2, () => changes.read(false)));
  else if (form === "local_data/4") {
    reader.skip();
    yield* elements(reader, MAP, () => changes.read(false));
  } else if (form === "join/4") yield* changes.read(false);
  else if (form === "update/3")
    yield* elements(reader, LIST, () => tupleOf(reader, 3, () => changes.read(true)));
  else throw invalid();
  yield* changes.handOver();
}

/** Collects the members that join and leave groups in one message. */
class ChangeReader {
  readonly #reader: TermReader;
  readonly #options: ReadOptions;
  readonly #receiver: PgReceiver;
  readonly #peer: Pid;
  /** Whether the message lists all of the node's members, and so has to be handed over in one piece. */
  readonly #isSync: boolean;
  /**
   * The changes for each group are merged, because a `Map` gets slow when the same key is added and deleted
   * repeatedly.
   */
  #changes: Changes = new Map();
  #members = 0;
  #nameBytes = 0;
  #refused = 0;

  constructor(reader: TermReader, options: ReadOptions, receiver: PgReceiver, peer: Pid, isSync: boolean) {
    this.#reader = reader;
    this.#options = options;
    this.#receiver = receiver;
    this.#peer = peer;
    this.#isSync = isSync;
  }

  /** Reads a group's name, the members that join it, and optionally those that leave it. */
  *read(hasRemoved: boolean): Steps {
    const reader = this.#reader;
    const { keyOf, maxMembers, maxNameBytes } = this.#options;
    const start = reader.offset;
    reader.skip();
    const nameBytes = reader.offset - start;
    // The name is decoded for the group's first member. Empty groups do not count against any limit, so
    // decoding their names would let a sender cause unlimited work.
    let named: { readonly key: string | undefined } | undefined;
    for (const side of hasRemoved ? BOTH_SIDES : ONLY_JOINS)
      yield* eachPid(reader, (pid) => {
        const isFull = this.#isSync && (this.#members >= maxMembers || this.#nameBytes > maxNameBytes);
        if (isFull || maxMembers === 0 || nameBytes > maxNameBytes) {
          if (side === "add") this.#refused++;
          return undefined;
        }
        named ??= { key: readAt(reader, start, keyOf) };
        return named.key === undefined ? undefined : this.#keep(named.key, side, pid);
      });
  }

  handOver(): Steps {
    const [peer, changes, refused] = [this.#peer, this.#changes, this.#refused];
    this.#changes = new Map();
    this.#members = this.#nameBytes = this.#refused = 0;
    if (!this.#isSync) return this.#receiver.receive({ type: "update", peer, changes, refused });
    const groups = new Map<string, readonly Pid[]>();
    for (const [key, { add }] of changes) groups.set(key, add);
    return this.#receiver.receive({ type: "sync", peer, groups, refused, bytes: this.#reader.end });
  }

  #keep(key: string, side: "add" | "remove", pid: Pid): Steps | undefined {
    const change = this.#changes.get(key);
    if (change === undefined) {
      // Most groups have one member, and `push` would reserve room for seventeen.
      this.#changes.set(key, side === "add" ? { add: [pid], remove: [] } : { add: [], remove: [pid] });
      this.#nameBytes += key.length;
    } else change[side].push(pid);
    const isFull = ++this.#members >= BATCH.members || this.#nameBytes >= BATCH.nameBytes;
    return isFull && !this.#isSync ? this.handOver() : undefined;
  }
}

/** Reads `Pids, Groups`. The groups come last, but are needed first, so the pids are read twice. */
function* readLeave(reader: TermReader, options: ReadOptions, receiver: PgReceiver, peer: Pid): Steps {
  const start = reader.offset;
  yield* eachPid(reader, () => undefined);
  const groups = new Map<string, number>();
  const leave = (key: string | undefined): undefined => {
    if (key !== undefined && receiver.hasMembers(peer, key)) groups.set(key, (groups.get(key) ?? 0) + 1);
  };
  const readKey = (): string | undefined => {
    const name = reader.offset;
    reader.skip();
    return reader.offset - name > options.maxNameBytes ? undefined : readAt(reader, name, options.keyOf);
  };
  // A BEAM encodes a list of small integers as a string.
  if (reader.bytes[reader.offset] === STRING)
    for (const name of reader.term() as number[]) leave(groupKey(name));
  else yield* elements(reader, LIST, () => leave(readKey()));
  if (groups.size === 0) return;
  reader.offset = start;
  const pids: Pid[] = [];
  const handOver = (): Steps => receiver.receive({ type: "leave", peer, pids: pids.splice(0), groups });
  yield* eachPid(reader, (pid) => (pids.push(pid) >= BATCH.members ? handOver() : undefined));
  yield* handOver();
}

/** Reads something at an earlier position, and returns to the current one. */
function readAt<T>(reader: TermReader, start: number, read: (reader: TermReader) => T): T {
  const { offset } = reader;
  reader.offset = start;
  const result = read(reader);
  reader.offset = offset;
  return result;
}

/** Reads a single pid or a list of pids, and calls `use` with each. */
function eachPid(reader: TermReader, use: (pid: Pid) => Steps | undefined): Iterable<void, void, void> {
  const tag = reader.bytes[reader.offset];
  if (tag === LIST || tag === NIL) return elements(reader, LIST, () => use(reader.pid()));
  return use(reader.pid()) ?? [];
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
      // After the last element, the list around this one ends the step.
      if (left > 1) yield;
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
