// What must hold once a pool has healed. The lists are read first, and then used.
import { atom, tuple } from "@isthmus/etf";
import { GROUPS, type HealingNode, ORDERS, type Subscriber } from "./healing-node.ts";
import { bridgeName, type HealingPool } from "./healing-pool.ts";
import type { History } from "./history.ts";
import { runFor } from "./time.ts";

/** The groups in which the helpers look for bridges. */
const SERVICES = { orders: ORDERS, jobs: tuple(atom("module"), atom("jobs")) };
const ARRIVAL_MS = 400;
/**
 * A bridge normally asks once. It asks again if the answer to a question from an earlier connection comes
 * first, or if it has missed the node's own question.
 */
const LISTS_PER_CONNECTION = 3;

export interface Problem {
  readonly rule: string;
  readonly text: string;
}

function differs(rule: string, what: string, got: unknown, wanted: unknown): Problem[] {
  const [is, expected] = [JSON.stringify(got), JSON.stringify(wanted)];
  return is === expected ? [] : [{ rule, text: `${what}: ${is}, not ${expected}` }];
}

export async function problemsOf(world: HealingPool): Promise<Problem[]> {
  const ofLists = [...surplusLists(world), ...viewsOfBridges(world), ...viewsOfCallers(world)];
  if (ofLists.length > 0) return ofLists;

  const checks = world
    .in("shop")
    .flatMap((caller) => [
      call(world, caller),
      broadcast(world, caller),
      publish(world.history, caller, world.subscribers),
    ]);
  await runFor(ARRIVAL_MS);
  return checks.flatMap((check) => check());
}

/** The part that does not wait for the pause of a bridge whose connection keeps failing. */
export function quickProblemsOf(world: HealingPool): Problem[] {
  return [...viewsOfBridges(world), ...viewsOfCallers(world)].filter(({ rule }) =>
    ["bridges see each other", "members are right"].includes(rule),
  );
}

function surplusLists({ nodes, members }: HealingPool): Problem[] {
  return nodes.flatMap(({ name, cluster, beam, largeLists }) =>
    members.flatMap((member) => {
      const counts = largeLists.get(beam.connections.get(bridgeName(member, cluster)))?.values() ?? [];
      const most = Math.max(0, ...counts);
      const text = `${name} was asked for its large list ${most} times on one connection of bridge ${member.index}`;
      return most > LISTS_PER_CONNECTION + member.reloads ? [{ rule: "no surplus lists", text }] : [];
    }),
  );
}

function viewsOfBridges(world: HealingPool): Problem[] {
  const exported = world.in("billing").flatMap(({ members }) => members).length;
  // A new bridge that has seen another use the primary stays held for ten minutes after the primary has gone.
  const mayBeHeld = !world.in("billing")[0].serves;
  return world.members.flatMap((member) => {
    const { pool, groups } = member.bridge.status();
    const who = `bridge ${member.index}`;
    const ofClusters = pool.clusters
      .filter(({ cluster }) => cluster !== "web")
      .flatMap(({ cluster, others, listedOn, withheld, unready, holds }) => {
        const isExcused = mayBeHeld && holds !== undefined;
        const names = world.members.filter((one) => one !== member).map((one) => bridgeName(one, cluster));
        return [
          ...differs("bridges see each other", `${who} sees in ${cluster}`, others, names),
          ...differs(
            "bridges are listed",
            `${who} is listed in ${cluster} on`,
            listedOn,
            world.in(cluster).length,
          ),
          ...differs("bridges are listed", `${who} withholds in ${cluster}`, withheld, 0),
          ...(isExcused
            ? []
            : differs("bridges are ready", `${who} is unready in ${cluster}`, unready, undefined)),
        ];
      });
    return [...ofClusters, ...differs("members are right", `${who} exports`, groups[0].members, exported)];
  });
}

function viewsOfCallers(world: HealingPool): Problem[] {
  const bridges = world.members.map((member) => bridgeName(member, "shop"));
  const members = world.in("billing").flatMap((node) => node.members);
  return world.in("shop").flatMap(({ name, otp: { scopes } }) => [
    ...Object.entries(SERVICES).flatMap(([service, group]) => {
      const listed = scopes.isthmus?.members(group).map(({ node }) => node.text);
      return differs("bridges are listed", `${name} lists for ${service}`, listed?.sort(), bridges);
    }),
    ...GROUPS.flatMap((group) => {
      const count = members.filter((member) => member.group === group).length;
      const wanted = world.topology.mode === "members" ? count : Math.min(1, count);
      return differs("members are right", `${name} has in ${group}`, scopes.pg.members(group).length, wanted);
    }),
  ]);
}

/** Calls through every listed bridge. */
function call(world: HealingPool, { name, beam, otp }: HealingNode): () => Problem[] {
  const { balance, hasStandby } = world.topology;
  const servers = world.in("billing").filter(({ serves }) => serves);
  const allowed = (balance === "first_up" || hasStandby ? servers.slice(0, 1) : servers).map(
    (one) => one.name,
  );
  const answers: string[] = [];
  for (const { node } of otp.scopes.isthmus.members(ORDERS)) {
    const [process, to] = [beam.spawn(), { name: ORDERS, node }];
    process.behaviour.message = ({ elements: [, server] }) => {
      answers.push(server.text);
      process.exit();
    };
    const monitor = process.monitor(to, () => process.exit());
    process.send(to, tuple(atom("$gen_call"), tuple(process.pid, monitor), nextNumber(world.history)));
  }
  return () => {
    const right = answers.filter((server) => allowed.includes(server)).length;
    return differs(
      "calls are answered",
      `${name} got [${answers}], of which are right`,
      right,
      world.members.length,
    );
  };
}

function broadcast(world: HealingPool, { name, beam, otp }: HealingNode): () => Problem[] {
  const [number, sender] = [nextNumber(world.history), beam.spawn()];
  for (const group of GROUPS) for (const pid of otp.scopes.pg.members(group)) sender.send(pid, number);
  const members = world.in("billing").flatMap((node) => node.members);
  return () => arrivesOnce("a broadcast arrives once", name, number, members);
}

/** Broadcasts to the clients. @returns a function that judges what has arrived */
export function publish(
  history: History,
  node: HealingNode,
  subscribers: readonly Subscriber[],
): () => Problem[] {
  const number = nextNumber(history);
  node.publish(number);
  return () => [
    ...subscribers.flatMap(({ ending }) =>
      differs("subscriptions last", "a subscription ended with", ending, undefined),
    ),
    ...arrivesOnce("an event arrives once", node.name, number, subscribers),
  ];
}

function arrivesOnce(
  rule: string,
  sender: string,
  number: number,
  receivers: readonly { readonly received: readonly unknown[] }[],
): Problem[] {
  const times = receivers.map(({ received }) => received.filter((one) => one === number).length);
  return differs(rule, `the broadcast of ${sender} arrived`, times, Array(times.length).fill(1));
}

function nextNumber({ sent }: History): number {
  return sent.push({ id: sent.length });
}
