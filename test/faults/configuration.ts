import { OPEN_PIDS_YAML } from "../support/open-pids.ts";
import type { Member } from "./member.ts";

/** Names of the two clusters. */
export type Side = "a" | "b";

export const otherSide = (side: Side): Side => (side === "a" ? "b" : "a");

/** Lines of YAML: a bridge's place in the cluster of these members. */
export function ownCluster(side: Side, members: readonly Member[], address: string): string[] {
  const own = members.filter(({ cluster }) => cluster === side);
  return [
    `  ${side}:`,
    `    node: bridge_${side}@${address}`,
    `    cookie: ${own[0]!.cookie}`,
    `    listen: { host: ${address} }`,
    "    epmd: { embedded: never }",
    `    discovery: { hosts: [${own.map(({ node }) => node)}] }`,
    `    tick_time: ${own[0]!.limits.tickSeconds}`,
  ];
}

/** Lines of YAML: groups of each side that have members on the other. */
export const GROUPS: readonly string[] = [
  "groups:",
  ...(["a", "b"] as const).flatMap((from) => {
    const to = otherSide(from);
    return [
      `  - { from: ${from}, to: ${to}, groups: "{checker,*}", operations: info }`,
      `  - { from: ${from}, to: ${to}, groups: checkers_${to}, mode: fan_out, operations: info }`,
    ];
  }),
];

/** The key that lets the checkers send each other plain messages. */
export const MESSAGES = "operations: [send, monitor]";

/** Lines of YAML: the checkers also monitor and link to each other's pids. More rules may follow. */
export const POLICY: readonly string[] = ["policy:", `  - ${OPEN_PIDS_YAML}`];

/** Lines of YAML: what holds for every bridge. */
export const ENDING: readonly string[] = ["state_file: state", "shutdown: { drain_seconds: 1 }"];

/** Milliseconds between two steps of a client; messages in one step; every which message has a mebibyte. */
const LOAD = "interval => 100, burst => 5, big_every => 400";

/** The load of a member whose peers are seen by routes and groups; an Erlang term. */
export const groupLoad = ({ name, cluster }: Member): string =>
  `#{${LOAD}, groups => {${name}, checkers_${cluster}, checkers_${otherSide(cluster)}}}`;

/** The load of a member whose peers are seen by routes alone. */
export const routeLoad = (): string => `#{${LOAD}}`;

/** The load of a member whose peers are on mirrored nodes. */
export const mirrorLoad = (): string => `#{${LOAD}, nodes => true}`;
