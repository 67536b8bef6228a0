// What can go wrong during a history. The seed picks a few kinds, because a history with all of them at once
// would excuse everything.
import { atom } from "@isthmus/etf";
import { network } from "./network.ts";
import { random } from "./random.ts";
import { after, now } from "./time.ts";
import { clusterOf, type Topology } from "./topology.ts";
import { GROUP, Worker } from "./workload.ts";
import type { World } from "./world.ts";

type Fault = (world: World) => void;

const anyNode = ({ beams }: World) => random.pick([...beams.values()].filter(({ isAlive }) => isAlive));

/**
 * One of a node's connections. In a pool it is all of them, because partial-world.ts covers the failure of
 * single links.
 */
function someConnections({ topology }: World, node) {
  const open = [...(node?.connections.values() ?? [])].filter(({ socket }) => socket);
  return topology.size > 1 || open.length === 0 ? open : [random.pick(open)];
}

/** A node that fails has often just sent something, and those are the signals that races lose or reorder. */
function sendLastWords({ workers }: World, node): void {
  for (const worker of workers)
    if (worker.process.node === node && worker.process.isAlive && random.chance(0.7)) worker.sendToWatchers();
}

const FAULTS: Record<string, Fault> = {
  exit(world) {
    const alive = world.workers.filter(({ process }) => process.isAlive);
    const related = alive.filter(({ process }) => process.links.size + process.watchers.size > 0);
    const worker = random.pick(related.length > 0 && random.chance(0.7) ? related : alive);
    if (worker === undefined) return;
    const { node } = worker.process;
    const name = [...node.names].find(([, process]) => process === worker.process)?.[0].text;
    world.history.fault("exit", `${worker.label} is about to exit`, node.name);
    worker.sendToWatchers();
    worker.exit();
    after(30 * random.next(), () => {
      if (!node.isAlive || node.names.has(atom(name ?? ""))) return;
      new Worker(world, node.spawn(name));
    });
  },

  /** The name `orders` moves to another node while its process lives. */
  unregister(world) {
    const [from, name] = [anyNode(world), atom("orders")];
    const others = [...world.beams.values()].filter(
      (one) => clusterOf(one.name) === clusterOf(from?.name ?? ""),
    );
    const to = others.find(({ isAlive, names }) => isAlive && !names.has(name));
    if (to === undefined || !from?.names.delete(name)) return;
    world.history.fault("unregister", `orders moves from ${from.name} to ${to.name}`);
    new Worker(world, to.spawn("orders"));
  },

  /** A process joins the exported group or leaves it. */
  member({ workers, otp, history }) {
    const worker = random.pick(
      workers.filter(({ process }) => process.isAlive && clusterOf(process.node.name) === "billing"),
    );
    if (worker === undefined) return;
    const { node, pid } = worker.process;
    const { pg } = otp.get(node).scopes;
    history.fault("member", `${worker.label} ${pg.has(pid) ? "leaves" : "joins"} the group`, node.name);
    if (pg.has(pid)) pg.leave(pid);
    else pg.join(GROUP, pid);
  },

  /** The connection loses what is in flight. The node may be slow to accept a new one. */
  cut(world) {
    const node = anyNode(world);
    for (const connection of someConnections(world, node)) {
      const { peer } = connection;
      world.history.connectionFault(
        "cut",
        `the connection of ${node.name} to ${peer} is cut`,
        node.name,
        peer,
      );
      node.busyUntil = now + random.pick([0, 50, 300]);
      connection.socket.cut();
    }
  },

  disconnect(world) {
    const node = anyNode(world);
    const connections = someConnections(world, node);
    if (connections.length > 0) sendLastWords(world, node);
    for (const connection of connections) {
      const { peer } = connection;
      world.history.connectionFault("disconnect", `${node.name} disconnects from ${peer}`, node.name, peer);
      node.busyUntil = now + random.pick([0, 50, 300]);
      node.close(connection);
    }
  },

  restart(world) {
    const node = anyNode(world);
    if (node === undefined) return;
    sendLastWords(world, node);
    world.history.fault("restart", `${node.name} halts`, node.name);
    node.halt();
    after(200 * random.next(), () => world.startNode(node.name));
  },

  /** One direction of a connection delivers nothing for a while, as with a slow reader. */
  stall({ history }) {
    const end = random.pick([...network.sockets, ...network.wires]);
    if (end === undefined) return;
    history.fault("stall", "a connection stalls");
    end.stalledUntil = Math.max(end.stalledUntil, now + 250 * random.next());
  },

  /** A node reads slowly for a while, and a process of the other cluster sends a lot. */
  slow(world) {
    const node = anyNode(world);
    if (node === undefined) return;
    world.history.fault("stall", `${node.name} reads slowly`);
    const ends = [...node.connections.values()].flatMap(({ socket }) => socket?.other ?? []);
    for (const end of ends) end.bytesPerMs = random.pick([8, 40]);
    after(300 * random.next(), () => {
      for (const end of ends) end.bytesPerMs = Infinity;
    });
    const heavy = random.pick(
      world.workers.filter(({ process }) => clusterOf(process.node.name) !== clusterOf(node.name)),
    );
    for (let i = 0; i < 8; i++)
      after(200 * random.next(), () => heavy.process.isAlive && heavy.act(["flood", "flood", "flush"]));
  },

  /** The trunk's session survives this. */
  trunk({ history }) {
    if (network.wires.size === 0) return;
    history.fault("stall", "the trunk reconnects");
    random.pick([...network.wires]).cut();
  },

  reload(world) {
    const { topology, replicas, history } = world;
    world.changes = world.changes.then(async () => {
      const before = history.routings.at(-1);
      const routing = topology.chooseRouting(before.routing);
      topology.routing = routing;
      const kind =
        routing.mirrors.length + before.routing.mirrors.length === 0 ||
        routing.mirrors === before.routing.mirrors
          ? "reload"
          : "mirrors";
      history.fault(kind, `reload with ${JSON.stringify(routing)}`);
      history.routings.push({ routing, from: history.trace.length, until: Infinity });
      await Promise.all(replicas.map((replica) => replica.reload()));
      before.until = history.note(() => "the reload is complete");
    });
  },

  /** A bridge stops or crashes, and starts again. */
  bridge(world) {
    const replica = random.pick(world.replicas);
    const crashes = random.chance(0.5);
    world.changes = world.changes.then(async () => {
      world.history.fault(
        "bridge",
        `${replica.label} ${crashes ? "crashes" : "restarts"}`,
        undefined,
        replica.clusters,
      );
      await (crashes ? replica.crash() : replica.bridge.close());
      await replica.start();
    });
  },
};

export function chooseFaults({ hasSites }: Topology): Fault[] {
  const { bridge, trunk, ...common } = FAULTS;
  const possible = [...Object.values(common), ...(hasSites ? [trunk] : [])];
  const kinds = Array.from({ length: random.pick([0, 1, 1, 1, 2, 3]) }, () => random.pick(possible));
  const faults = kinds.flatMap((fault) => Array(random.int(1, 3)).fill(fault));
  return random.chance(0.06) ? [...faults, bridge] : faults;
}
