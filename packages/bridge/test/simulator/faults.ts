// What can go wrong during a history. The seed picks a few kinds, because a history with all of them at once would excuse everything.
import { atom } from "@isthmus/etf";
import { network } from "./network.ts";
import { random } from "./random.ts";
import { after, now } from "./time.ts";
import { clusterOf } from "./topology.ts";
import { Worker } from "./workload.ts";
import type { World } from "./world.ts";

type Fault = (world: World) => void;

const anyNode = ({ beams }: World) => random.pick([...beams.values()].filter(({ isAlive }) => isAlive));
const anyConnection = (node) =>
  random.pick([...(node?.connections.values() ?? [])].filter(({ socket }) => socket));

/** A node that fails has often just sent something, and those are the signals that races lose or reorder. */
function sendLastWords({ workers }: World, node): void {
  for (const worker of workers)
    if (worker.process.node === node && worker.process.isAlive && random.chance(0.7)) worker.sendToWatchers();
}

const FAULTS: Record<string, Fault> = {
  exit(world) {
    const worker = random.pick(world.workers.filter(({ process }) => process.isAlive));
    if (worker === undefined) return;
    const { node } = worker.process;
    const name = [...node.names].find(([, process]) => process === worker.process)?.[0].text;
    world.history.fault("exit", `${worker.label} is about to exit`, node.name);
    worker.sendToWatchers();
    worker.exit();
    after(30 * random.next(), () => {
      if (!node.isAlive || node.names.has(atom(name ?? ""))) return;
      const { label } = new Worker(world, node.spawn(name));
      world.history.renamed.push({ name, step: world.history.note(() => `${label} registers ${name}`) });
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
    const { label } = new Worker(world, to.spawn("orders"));
    world.history.renamed.push({
      name: "orders",
      step: world.history.note(() => `${label} registers orders`),
    });
  },

  /** The connection loses what is in flight. The node may be slow to accept a new one. */
  cut(world) {
    const node = anyNode(world);
    const connection = anyConnection(node);
    if (connection === undefined) return;
    world.history.fault("cut", `the connection of ${node.name} to ${connection.peer} is cut`, node.name);
    node.busyUntil = now + random.pick([0, 50, 300]);
    connection.socket.cut();
  },

  disconnect(world) {
    const node = anyNode(world);
    const connection = anyConnection(node);
    if (connection === undefined) return;
    sendLastWords(world, node);
    world.history.fault("disconnect", `${node.name} disconnects from ${connection.peer}`, node.name);
    node.busyUntil = now + random.pick([0, 50, 300]);
    node.close(connection);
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

  /** The trunk's session survives this. */
  trunk({ history }) {
    if (network.wires.size === 0) return;
    history.fault("stall", "the trunk reconnects");
    random.pick([...network.wires]).cut();
  },

  reload(world) {
    const { topology, bridges, history } = world;
    world.changes = world.changes.then(async () => {
      const { mirrors } = topology.routing;
      topology.routing = topology.chooseRouting(topology.routing);
      const kind = topology.routing.mirrors === mirrors ? "reload" : "mirrors";
      history.fault(kind, `reload with ${JSON.stringify(topology.routing)}`);
      await Promise.all(topology.bridges().map((options, index) => bridges[index].reload(options)));
    });
  },

  bridge(world) {
    const index = random.int(0, world.bridges.length - 1);
    world.changes = world.changes.then(async () => {
      world.history.fault("bridge", `bridge ${index} restarts`);
      await world.bridges[index].close();
      await world.startBridge(index);
    });
  },
};

export function chooseFaults(): Fault[] {
  const { bridge, ...common } = FAULTS;
  const kinds = Array.from({ length: random.pick([0, 1, 1, 1, 2, 3]) }, () =>
    random.pick(Object.values(common)),
  );
  const faults = kinds.flatMap((fault) => Array(random.int(1, 3)).fill(fault));
  return random.chance(0.04) ? [...faults, bridge] : faults;
}
