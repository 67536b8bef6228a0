import { ProcessTable } from "../calls/process-table.ts";
import { coreError } from "../errors.ts";

/**
 * Throws if `node` was started by another version of this package. Such a node decodes messages into its own
 * version's term classes. Our `pg` code would not recognize those classes, and would silently ignore every
 * message.
 * @throws IsthmusError `OPTION_INVALID`
 */
export function checkOwnNode(node: { readonly processes: unknown }): void {
  if (node.processes instanceof ProcessTable) return;
  throw coreError(
    "OPTION_INVALID",
    "This node was started by another version of @isthmus/core. Import startPg and startPhoenixPubSub from the same package as startNode.",
  );
}
