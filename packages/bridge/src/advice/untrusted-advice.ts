// The advice for signals of an untrusted cluster. That cluster chooses what is denied, and so what we advise.
// We therefore offer no route, pid rule or cast to paste, and repeat the warnings of SECURITY.md.

import { CHANNEL_SERVER, DEFAULT_DISPATCHER } from "../plan/pub-subs.ts";

/** The atoms that are sometimes needed, each with what the sender can then do. */
const RISKS_OF_ATOMS: ReadonlyMap<string, string> = new Map([
  ["__exception__", "send an exception as an argument, and forge lines in your log with it"],
  ["plug_status", "choose your HTTP status with an exception"],
]);

/** For a cast, and for any message to a server. A few crashes of a server can stop its node. */
export function callFunctionInstead(cluster: string): string {
  return `Let ${cluster} call a function that checks its arguments instead, because that cluster is untrusted.`;
}

/** For a call of a function. It is often intended, above all if the cluster is a web server. */
export function needsLimitedRoute(cluster: string): string {
  return `If the untrusted cluster ${cluster} is meant to call it, it needs a route with rate, and must check its arguments.`;
}

/** One sentence for each of these names that gives the cluster more than it seems to. */
export function risksOfListing(
  cluster: string,
  atoms: readonly string[],
  dispatcher: string | undefined,
): string[] {
  const risks = atoms
    .filter((name) => RISKS_OF_ATOMS.has(name))
    .map((name) => `With ${name}, ${cluster} can ${RISKS_OF_ATOMS.get(name)}.`);
  if (dispatcher === CHANNEL_SERVER)
    risks.push(
      `With Phoenix.Channel.Server, ${cluster} can crash your PubSub with a payload that JSON cannot encode, which can stop the application.`,
    );
  else if (dispatcher !== undefined && dispatcher !== DEFAULT_DISPATCHER)
    risks.push(
      `List only a dispatcher that you wrote for ${cluster}, because your nodes run it, and its crashes can stop the application.`,
    );
  return risks;
}
