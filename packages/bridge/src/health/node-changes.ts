import type { HiddenNode } from "@isthmus/core";
import { type Atom, atom, ExportFun, Tuple } from "@isthmus/etf";
import { isIsthmusError } from "@isthmus/wire";

const CHANGED = atom("changed");
const SIGNAL = atom("signal");

/**
 * Resolves the next time that the connections of a remote BEAM node change. It spawns a process on that node,
 * which subscribes to node events and exits on the first event. The bridge's own disconnect is such an event,
 * so the process never leaks. The process uses only functions that every OTP release has, so no code has to
 * be loaded.
 * @returns false if the node cannot run this process, in which case the caller must poll
 * @throws IsthmusError if the node disconnects
 */
export async function nodesChanged(
  own: HiddenNode,
  node: string | Atom,
  signal?: AbortSignal,
): Promise<boolean> {
  const funs = [new ExportFun(atom("net_kernel"), atom("monitor_nodes"), 2), HIBERNATE];
  const args = [
    [true, [new Tuple([atom("node_type"), atom("all")])]],
    [atom("erlang"), atom("exit"), [CHANGED]],
  ];
  const options = { timeoutMs: Number.POSITIVE_INFINITY, signal };
  try {
    await own.processes.erpc.call(node, "lists", "zipwith", [APPLY, funs, args], options);
    return false;
  } catch (error) {
    if (!isIsthmusError(error) || error.code !== "RPC_FAILED") throw error;
    const { reason } = error.context;
    return reason instanceof Tuple && reason.elements[0] === SIGNAL && reason.elements[1] === CHANGED;
  }
}

const APPLY = new ExportFun(atom("erlang"), atom("apply"), 2);
const HIBERNATE = new ExportFun(atom("erlang"), atom("hibernate"), 3);
