// The questions that a pool asks a node. Each one uses only functions that OTP already has, and checks the
// answer, because a node may answer anything. They have no timeout, because backpressure can delay an answer
// for a long time. A question that gets no answer rejects, which ends the round without a conclusion.

import { type Atom, atom, Pid, type Term, Tuple, tuple } from "@isthmus/etf";
import { isBytes } from "@isthmus/etf/internal";
import { type Answer, listIn, type NodeWatcher } from "../health/node-watcher.ts";
import { LIST_SCOPE } from "./list-terms.ts";

const OK = atom("ok");
/** Linux's `TCP_INFO` socket option, up to and including its field `tcpi_last_data_recv`. */
const TCP_INFO = { protocol: 6, option: 11, bytes: 56, lastDataAt: 52 };

/** The answer of {@link packetsFrom} if the node lacks `net_kernel:node_info/2`. */
export const NO_NODE_INFO: Atom = atom("undef");

/** Calls a function on the node. It rejects if there is no answer. */
export async function call(
  node: NodeWatcher,
  module: string,
  name: string,
  ...args: Term[]
): Promise<Answer> {
  return answered(await node.ask(module, name, args, Infinity));
}

/**
 * @returns undefined if the answer cannot be read, which happens when processes have joined the group
 * thousands of times
 */
export async function membersOf(
  node: NodeWatcher,
  group: Term,
  scope: Atom = LIST_SCOPE,
): Promise<Pid[] | undefined> {
  const answer = await node.ask("pg", "get_members", [scope, group], Infinity);
  if (answer.kind === "none" && answer.cause === "unreadable") return undefined;
  return listIn(answered(answer)).filter((member) => member instanceof Pid);
}

/** @returns no groups if there are too many to read */
export async function groupsOn(node: NodeWatcher): Promise<readonly Term[]> {
  const answer = await node.ask("pg", "which_groups", [LIST_SCOPE], Infinity);
  return answer.kind === "none" && answer.cause === "unreadable" ? [] : listIn(answered(answer));
}

export async function hiddenNodes(node: NodeWatcher): Promise<readonly Term[]> {
  return listIn(await call(node, "erlang", "nodes", atom("hidden")));
}

/**
 * How many packets the node has read from a bridge, or undefined if they are not connected.
 * `net_kernel:node_info/2` is undocumented, so a future OTP may remove it.
 */
export async function packetsFrom(node: NodeWatcher, bridge: Atom): Promise<Term | undefined> {
  const answer = await call(node, "net_kernel", "node_info", bridge, atom("in"));
  if (answer.kind === "exception" && answer.reason === NO_NODE_INFO) return NO_NODE_INFO;
  const packets = okValue(answer);
  return typeof packets === "number" || typeof packets === "bigint" ? packets : undefined;
}

/**
 * How long ago the node's operating system last received a byte from a bridge. It is `Infinity` if the node
 * does not run on Linux or the connection uses TLS. With TLS, {@link packetsFrom} already counts the parts of
 * a message.
 */
export async function msSinceData(node: NodeWatcher, bridge: Atom): Promise<number> {
  const { protocol, option, bytes, lastDataAt } = TCP_INFO;
  const controllers = listIn(await call(node, "erlang", "system_info", atom("dist_ctrl")));
  const [, socket] = controllers.map(elementsOf).find(([peer]) => peer === bridge) ?? [];
  if (socket === undefined || socket instanceof Pid) return Infinity;
  const options = okValue(
    await call(node, "inet", "getopts", socket, [tuple(atom("raw"), protocol, option, bytes)]),
  );
  const info = elementsOf(Array.isArray(options) ? options[0] : undefined)[3];
  return isBytes(info) && info.length === bytes ? Buffer.from(info).readUInt32LE(lastDataAt) : Infinity;
}

function answered(answer: Answer): Answer {
  if (answer.kind === "none") throw new Error(`The node gave no answer: ${answer.cause}.`);
  return answer;
}

function okValue(answer: Answer): Term | undefined {
  const [tag, value] = elementsOf(answer.kind === "value" ? answer.value : undefined);
  return tag === OK ? value : undefined;
}

function elementsOf(term: Term | undefined): readonly Term[] {
  return term instanceof Tuple ? term.elements : [];
}
