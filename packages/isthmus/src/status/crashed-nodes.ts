// Discovery soon forgets a node that has crashed, and the other nodes take its calls. Without this entry, a
// crash would look like a deployment.

import type { ClusterStatus, ConnectionFacts } from "@isthmus/bridge";
import type { Problem } from "../../console/overview.js";
import { firstFew } from "../../console/words.js";
import { problem } from "./conditions.ts";

const SHOWN_SECONDS = 60;
/** A node that has been away for this long has had an entry meanwhile, which ends with its return. */
const NOTICED_SECONDS = 10;
const MAX_NAMED = 3;

export function crashedNodes({ id, connections = [] }: ClusterStatus): Problem[] {
  const crashes = connections.flatMap((facts) => crashOf(facts) ?? []);
  const nodes = crashes.map(({ node }) => node).sort();
  if (nodes.length === 0) return [];
  const title = `${firstFew(nodes, MAX_NAMED)} went away without stopping in good order.`;
  const advice =
    "The connection closed while the route's ready name was still registered. Read the end of the node's log, and check whether it was killed or ran out of memory.";
  const ageSeconds = Math.max(...crashes.map(({ secondsAgo }) => secondsAgo));
  return [{ ...problem("node_crashed", id, title, advice), cluster: id, nodes, ageSeconds }];
}

/** The bridge itself disconnects a node that a reload has removed from discovery. */
function crashOf({ node, losses, connectedSeconds }: ConnectionFacts) {
  const crash = losses.find(
    ({ reason, lastState, secondsAgo, wasUndiscovered }) =>
      lastState === "ready" &&
      (reason === "closed" || reason === "reset") &&
      !wasUndiscovered &&
      secondsAgo < SHOWN_SECONDS,
  );
  if (crash === undefined) return undefined;

  const isOver = connectedSeconds !== undefined && crash.secondsAgo - connectedSeconds >= NOTICED_SECONDS;
  return isOver ? undefined : { node, secondsAgo: crash.secondsAgo };
}
