import { ProcessTable } from "../calls/process-table.ts";
import { coreError } from "../errors.ts";

/**
 * Throws if `node` was started by another version of this package. The node's messages would use that version's
 * classes, and `pg` would silently ignore all of them.
 * @throws IsthmusError `OPTION_INVALID`
 */
export function checkOwnNode(node: { readonly processes: unknown }): void {
  if (node.processes instanceof ProcessTable) return;
  throw coreError(
    "OPTION_INVALID",
    "This node was started by another version of @isthmus/core. Import startPg and startPhoenixPubSub from the same package as startNode.",
  );
}
