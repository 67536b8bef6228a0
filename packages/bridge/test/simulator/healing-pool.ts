// The pool of `healing-world.ts`, as its faults and checks see it.
import type { HealingNode, Subscriber } from "./healing-node.ts";
import type { History } from "./history.ts";
import { network } from "./network.ts";
import { random } from "./random.ts";

export const SUBNETS = { shop: "127.1.0", billing: "127.2.0", web: "127.3.0" };

/** Some faults do harm only in a certain topology, so half of the histories are built around one of them. */
const THEMES = ["reconnects", "reconnects", "reconnects", "large lists", "large lists", "failovers"] as const;

export function anyTopology() {
  const theme = random.chance(0.5) ? random.pick(THEMES) : undefined;
  // The status names the bridges of a whole cluster, so only a single node shows what a bridge has
  // overlooked.
  const nodes = theme === "reconnects" ? [1] : [1, 2];
  return {
    theme,
    nodes: { shop: random.pick(nodes), billing: theme === "failovers" ? 2 : random.pick(nodes) },
    size: random.pick([2, 2, 2, 3]),
    clients: random.pick([0, 0, 1, 2]),
    mode: random.pick(["members", "fan_out"]),
    balance: random.pick(["first_up", "first_up", "least_busy"]),
    /** Whether billing's second node is a standby, with a route of its own. */
    hasStandby: theme === "failovers" || random.chance(0.3),
    /** Whether billing's lists are too large to be read again, so that nothing covers up a race. */
    isCrowded: theme === "large lists" || random.chance(0.2),
    isDialable: random.chance(0.3),
    jitter: random.pick([0, 0, 0.05]),
    slowness: theme === "large lists" ? 0.05 : random.pick([0, 0, 0.02]),
  };
}

/** One place in the pool. Its bridge is replaced by a restart. */
export interface Member {
  readonly index: number;
  bridge?;
  /** The settings that a reload changes. A new tick time restarts the bridge's node in that cluster. */
  readonly settings: { shop: number; billing: number; maxMembers: number; maxMessageBytes?: number };
  reloads: number;
}

export const bridgeName = ({ index }: Member, cluster: string): string =>
  `to_${cluster}${index}@${SUBNETS[cluster]}.9`;

export interface HealingPool {
  readonly history: History;
  readonly topology: ReturnType<typeof anyTopology>;
  readonly nodes: readonly HealingNode[];
  readonly members: readonly Member[];
  readonly subscribers: readonly Subscriber[];
  in(cluster: string): HealingNode[];
  start(member: Member): Promise<void>;
  reload(member: Member, settings: Partial<Member["settings"]>): Promise<unknown>;
}

export async function resolver({ name, host }: { name: string; host: string }) {
  return { host, port: network.ports.get(name), highVersion: 6 };
}
