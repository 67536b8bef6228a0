import { ProcessTable } from "../calls/process-table.ts";
import { coreError } from "../errors.ts";

/**
 * Refuses a node that another version of this package has started. Its messages would have that version's classes, and `pg`
 * would ignore them all without a word.
 * @throws IsthmusError `OPTION_INVALID`
 */
export function checkOwnNode(node: { readonly processes: unknown }): void {
  if (node.processes instanceof ProcessTable) return;
  throw coreError(
    "OPTION_INVALID",
    "This node was started by another version of @isthmus/core. Import startPg and startPhoenixPubSub from the same package as startNode.",
  );
}
