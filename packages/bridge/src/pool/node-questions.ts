// The questions that a pool asks a node. Each one uses only functions that OTP already has, and checks the answer,
// because a node may answer anything.

import { type Atom, atom, Pid, type Term, Tuple, tuple } from "@isthmus/etf";
import { isIsthmusError } from "@isthmus/wire";
import type { NodeWatcher } from "../health/node-watcher.ts";
import { LIST_SCOPE } from "./list-terms.ts";

const OK = atom("ok");
/** Linux's `TCP_INFO` socket option, up to and including its field `tcpi_last_data_recv`. */
const TCP_INFO = { protocol: 6, option: 11, bytes: 56, lastDataAt: 52 };

/** The answer of {@link packetsFrom} if the node lacks `net_kernel:node_info/2`. */
export const NO_NODE_INFO: Atom = atom("undef");

/** A node that runs OTP. `call` rejects if the node disconnects. */
export interface AskedNode {
  readonly isOpen: boolean;
  readonly watcher: NodeWatcher;
  call(module: string, name: string, args: readonly Term[]): Promise<Term>;
}

/** @returns undefined if the answer cannot be read, which happens when processes have joined the group thousands of times */
export async function membersOf(node: AskedNode, group: Term): Promise<Pid[] | undefined> {
  try {
    // A batch also fails if another group is crowded or the node is slow, so the group is then read by itself.
    const batched = await node.watcher.ask("pg", "get_members", LIST_SCOPE, group);
    const members = batched ?? (await node.call("pg", "get_members", [LIST_SCOPE, group]));
    return listOf(members).filter((member) => member instanceof Pid);
  } catch (error) {
    if (!node.isOpen) throw error;
    return undefined;
  }
}

export async function hiddenNodes(node: AskedNode): Promise<readonly Term[]> {
  return listOf(await node.call("erlang", "nodes", [atom("hidden")]));
}

/**
 * How many packets the node has read from a bridge, or undefined if they are not connected. `net_kernel:node_info/2` is
 * undocumented, so a future OTP may remove it.
 */
export async function packetsFrom(node: AskedNode, bridge: Atom): Promise<Term | undefined> {
  try {
    const packets = okValue(await node.call("net_kernel", "node_info", [bridge, atom("in")]));
    return typeof packets === "number" || typeof packets === "bigint" ? packets : undefined;
  } catch (error) {
    if (isIsthmusError(error) && error.context["reason"] === NO_NODE_INFO) return NO_NODE_INFO;
    throw error;
  }
}

/**
 * How long ago the node's operating system last received a byte from a bridge. It is `Infinity` if the node does not
 * run on Linux or the connection uses TLS. With TLS, {@link packetsFrom} already counts the parts of a message.
 */
export async function msSinceData(node: AskedNode, bridge: Atom): Promise<number> {
  const { protocol, option, bytes, lastDataAt } = TCP_INFO;
  try {
    const controllers = listOf(await node.call("erlang", "system_info", [atom("dist_ctrl")]));
    const [, socket] = controllers.map(elementsOf).find(([peer]) => peer === bridge) ?? [];
    if (socket === undefined || socket instanceof Pid) return Infinity;
    const options = await node.call("inet", "getopts", [
      socket,
      [tuple(atom("raw"), protocol, option, bytes)],
    ]);
    const info = elementsOf(listOf(okValue(options))[0])[3];
    return info instanceof Uint8Array && info.length === bytes
      ? Buffer.from(info).readUInt32LE(lastDataAt)
      : Infinity;
  } catch {
    return Infinity;
  }
}

function okValue(answer: Term): Term | undefined {
  const [tag, value] = elementsOf(answer);
  return tag === OK ? value : undefined;
}

function elementsOf(term: Term | undefined): readonly Term[] {
  return term instanceof Tuple ? term.elements : [];
}

function listOf(term: Term | undefined): readonly Term[] {
  return Array.isArray(term) ? (term as readonly Term[]) : [];
}
