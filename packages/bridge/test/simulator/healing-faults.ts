// The faults of `healing-world.ts`. Each ends by itself. Most races need a second fault between two questions
// of a reconnect, which a timer would rarely hit, so some faults count the questions that a node gets.
import { type HealingNode, ORDERS, PUB_SUB_SCOPE } from "./healing-node.ts";
import { bridgeName, type HealingPool, type Member } from "./healing-pool.ts";
import { levers } from "./levers.ts";
import { network, type Socket } from "./network.ts";
import { random } from "./random.ts";
import { now, sleep } from "./time.ts";

/** Where one fault strikes, and for how long. */
interface Scene {
  readonly world: HealingPool;
  readonly member: Member;
  readonly node: HealingNode;
  readonly scope: string;
  readonly ms: number;
}

type Fault = (scene: Scene) => unknown;

/** How long a fault waits for the question that it is tied to. */
const QUESTIONS_MS = 1000;
/** A connection does not skip smaller messages than this, whatever the configuration says. */
const LOW_LIMIT_BYTES = 128 * 1024;

const socketOf = ({ node, member }: Pick<Scene, "node" | "member">): Socket | undefined =>
  node.beam.connections.get(bridgeName(member, node.cluster))?.socket;

const running = new WeakMap<object, Promise<unknown>>();

/** Runs the restarts and reloads of one node or bridge one after another. */
function inTurn(owner: object, run: () => unknown): Promise<unknown> {
  running.set(owner, Promise.resolve(running.get(owner)).then(run));
  return running.get(owner);
}

function stall(ends: readonly (Socket | undefined)[], ms: number): Promise<void> {
  for (const end of ends) if (end) end.stalledUntil = Math.max(end.stalledUntil, now + ms);
  return sleep(ms);
}

const bothWays = (socket: Socket | undefined) => [socket, socket?.other];

const reset: Fault = (scene) => socketOf(scene)?.cut();

const stallScope: Fault = ({ node, scope, ms }) => {
  node.otp.scopes[scope]?.stall(ms);
  return sleep(ms);
};

const killScope: Fault = ({ node, scope, ms }) =>
  inTurn(node, async () => {
    if (node.otp.scopes[scope] === undefined) return;
    node.killScope(scope);
    // The bridges start this one themselves.
    if (scope === "isthmus") return;
    await sleep(random.pick([0, ms]));
    node.startScope(scope);
  });

const changeMembers: Fault = ({ world }) => {
  const node = random.pick(world.in("billing"));
  if (random.chance(0.5)) node.addMember();
  else node.removeMember();
};

/** Resets a connection, and strikes again after some of the questions that follow. */
function duringReconnect(fault: Fault): Fault {
  return async (scene) => {
    const { world, node } = scene;
    let questions = random.int(1, 16);
    let second: unknown;
    const count = (): void => {
      if (--questions === 0) second = fault({ ...scene, member: random.pick(world.members) });
    };
    node.onQuestion.add(count);
    reset(scene);
    await sleep(QUESTIONS_MS);
    node.onQuestion.delete(count);
    await second;
  };
}

/** A busy bridge loses its connection while it reads a list, and the next list is shorter. */
const resetDuringList: Fault = async ({ world, member }) => {
  const node = random.pick(world.in("billing"));
  const listSent = new Promise<void>((resolve) => {
    const listener = (kind: string) => kind === "list" && node.onQuestion.delete(listener) && resolve();
    node.onQuestion.add(listener);
  });
  socketOf({ node, member })?.cut();
  await Promise.race([listSent, sleep(QUESTIONS_MS)]);

  levers.slowTurnsUntil = now + 2000;
  await sleep(300 * random.next());
  socketOf({ node, member })?.cut();
  node.endSessions();
  node.removeMember();
  await sleep(2000);
};

/** The primary's server stops or starts, and one bridge's changes reach a caller bit by bit. */
const slowFailover: Fault = ({ world, member }) => {
  const [primary, standby] = world.in("billing");
  if (standby === undefined) return undefined;
  return inTurn(primary, async () => {
    const line = socketOf({ node: random.pick(world.in("shop")), member })?.other ?? {};
    // No pause is long enough for an eviction.
    Object.assign(line, { slowMs: random.int(400, 700), pieceBytes: random.int(50, 200) });
    if (primary.serves) primary.beam.names.get(ORDERS).exit();
    else primary.serve();
    await sleep(random.int(4000, 12_000));
    Object.assign(line, { slowMs: 0, pieceBytes: Infinity });
  });
};

/** A list exceeds the bridge's limit when it connects, and a reload then raises the limit. */
const dropList: Fault = ({ world, member, ms }) =>
  inTurn(member, async () => {
    const node = random.pick(world.in("billing"));
    if (node.sessions === undefined) return;
    node.otp.scopes.pg.join(Buffer.alloc(LOW_LIMIT_BYTES), node.sessions.pid);
    await world.reload(member, { maxMessageBytes: LOW_LIMIT_BYTES });
    socketOf({ node, member })?.cut();
    await sleep(500 + ms);
    await world.reload(member, { maxMessageBytes: undefined });
  });

function restartBridge(stop: Fault): Fault {
  return (scene) =>
    inTurn(scene.member, async () => {
      await stop(scene);
      await scene.member.bridge.close();
      await sleep(scene.ms);
      await scene.world.start(scene.member);
    });
}

const FAULTS: Record<string, Fault> = {
  "the link is reset": reset,
  "the node disconnects the bridge": ({ node: { beam, cluster }, member }) => {
    const connection = beam.connections.get(bridgeName(member, cluster));
    if (connection !== undefined) beam.close(connection);
  },
  "a link is reset during a reconnect": duringReconnect(reset),
  "the scope stalls during a reconnect": duringReconnect((scene) =>
    stallScope({ ...scene, ms: 2 * scene.ms }),
  ),
  "the scope is killed during a reconnect": duringReconnect(killScope),
  "a link stalls during a reconnect": duringReconnect((scene) => stall([socketOf(scene)?.other], scene.ms)),
  "members change during a reconnect": duringReconnect(changeMembers),
  "a link of billing is reset during its list": resetDuringList,
  "a list of billing is late": (scene) => {
    const late = { ...scene, node: random.pick(scene.world.in("billing")), scope: "pg", ms: 4000 + scene.ms };
    reset(late);
    return stallScope(late);
  },
  "the scope stalls": stallScope,
  "the scope is killed": killScope,
  "the link stalls in one direction": (scene) => stall([random.pick(bothWays(socketOf(scene)))], scene.ms),
  "all links of the bridge stall": ({ world, member, ms }) =>
    stall(
      world.nodes.flatMap((node) => bothWays(socketOf({ node, member }))),
      ms,
    ),
  "all links of the node stall": ({ world, node, ms }) =>
    stall(
      world.members.flatMap((member) => bothWays(socketOf({ node, member }))),
      ms,
    ),
  "a client's link is reset": ({ world }) => {
    const ofNodes = world.nodes.flatMap(({ beam }) =>
      [...beam.connections.values()].flatMap(({ attempt }) => bothWays(attempt)),
    );
    random.pick([...network.sockets].filter((end) => end.other && !ofNodes.includes(end)))?.cut();
  },
  "the bridge crashes": restartBridge(({ world, member }) => {
    for (const node of world.nodes) socketOf({ node, member })?.cut();
  }),
  "the bridge drains": restartBridge(({ member }) => member.bridge.drain(3000)),
  "the bridge reloads": ({ world, member }) =>
    inTurn(member, () => {
      const key = random.pick(["shop", "billing", "maxMembers"]);
      return world.reload(member, { [key]: member.settings[key] + random.int(0, 1) });
    }),
  "the bridge drops large lists until a reload": dropList,
  "the node restarts": ({ node, ms }) =>
    inTurn(node, async () => {
      node.beam.halt();
      await sleep(ms);
      await node.start(random.pick([0, 1500]) * random.next());
    }),
  "the server restarts": ({ node, ms }) =>
    inTurn(node, async () => {
      if (!node.serves) return;
      node.beam.names.get(ORDERS).exit();
      await sleep(ms);
      node.serve();
    }),
  "a failover reaches a caller slowly": slowFailover,
  "members change": changeMembers,
  "a change of members is lost": ({ world }) => {
    const node = random.pick(world.in("billing"));
    const scope = node.otp.scopes.pg;
    // Only a short list is read again.
    if (world.topology.isCrowded || scope === undefined) return;
    scope.losesChange = true;
    node.addMember();
  },
};

const THEMED = {
  "large lists": [
    "a link of billing is reset during its list",
    "a list of billing is late",
    "the bridge drops large lists until a reload",
  ],
  failovers: ["a failover reaches a caller slowly"],
};

/** Resets a link of a node whose scopes lag, and another while the first is being set up again. */
export async function resetTwice(world: HealingPool, node: HealingNode): Promise<void> {
  const member = random.pick(world.members);
  const scopes = Object.values(node.otp.scopes);
  world.history.fault("cut", `two links of ${node.name} are reset, first that of bridge ${member.index}`);
  for (const scope of scopes) scope.lagMs = 150 * random.next();
  await duringReconnect(reset)({ world, member, node, scope: "pg", ms: 0 });
  for (const scope of scopes) scope.lagMs = 0;
}

/** Starts several faults, mostly around one node and one bridge. It resolves when all have ended. */
export async function burstOfFaults(world: HealingPool): Promise<void> {
  const focus = { member: random.pick(world.members), node: random.pick(world.nodes) };
  const themed = THEMED[world.topology.theme];
  // A few kinds of fault at a time meet each other more often than all of them would.
  const kinds = themed
    ? [random.pick(themed)]
    : Array.from({ length: random.pick([1, 2, 4, 12]) }, () => random.pick(Object.keys(FAULTS)));
  const spanMs = random.pick([20, 600, 2000, 6000]);
  const lagging = Object.values(focus.node.otp.scopes);
  for (const scope of lagging) scope.lagMs = random.pick([0, 100, 100, 300]) * random.next();

  const strike = async (): Promise<void> => {
    await sleep(spanMs * random.next());
    const scene = {
      world,
      member: random.chance(0.5) ? focus.member : random.pick(world.members),
      node: random.chance(0.7) ? focus.node : random.pick(world.nodes),
      scope: random.pick(["pg", "isthmus", ...(world.subscribers.length > 0 ? [PUB_SUB_SCOPE] : [])]),
      ms: random.pick([20, 300, 1200, 3000]) * random.next(),
    };
    const kind = random.pick(kinds);
    const { member, node, scope, ms } = scene;
    world.history.fault(
      "cut",
      `${kind} (bridge ${member.index}, ${node.name}, ${scope}, ${ms.toFixed(0)} ms)`,
    );
    await FAULTS[kind](scene);
  };
  await Promise.all(Array.from({ length: themed ? random.int(1, 2) : random.int(2, 8) }, strike));
  await sleep(500);
  for (const scope of lagging) scope.lagMs = 0;
}
