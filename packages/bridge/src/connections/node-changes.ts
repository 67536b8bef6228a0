import type { HiddenNode } from "@isthmus/core";
import { type Atom, atom, ExportFun, Tuple } from "@isthmus/etf";
import { isIsthmusError } from "@isthmus/wire";

const CHANGED = atom("changed");
const SIGNAL = atom("signal");

/**
 * Resolves the next time that any node connects to or disconnects from a BEAM. It spawns a process there that
 * subscribes to node events and hibernates, and exits on the first event. Our own disconnect is such an event, so the
 * process never leaks. This uses only functions that every OTP release has, and loads no code.
 * @returns false when the node cannot run this process, in which case the caller must poll
 * @throws IsthmusError when the node disconnects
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
  const options = { timeoutMs: Number.POSITIVE_INFINITY, ...(signal === undefined ? {} : { signal }) };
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
