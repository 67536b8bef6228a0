// Runs one kind of configuration for a long simulated time, and measures how much the heap grows. Every ten
// minutes, one node is replaced and a few calls cross. Anything that a timer, a call or a departed node
// leaves behind adds up.
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { writeHeapSnapshot } from "node:v8";
import { demandRecovery } from "./recovery.ts";
import { runFor } from "./time.ts";
import { CLUSTERS, Topology } from "./topology.ts";
import { World } from "./world.ts";

const ROUND_MS = 600_000;
const PLAIN = {
  size: 1,
  maxRelations: undefined,
  // The nodes of two days would fill this.
  maxIdentities: 256,
  hasSites: false,
  isTrusted: false,
  groupMode: "members",
  maxWaitingBytes: 2 ** 26,
};
const KINDS = {
  routes: { groupMode: "fan_out" },
  mirrors: {},
  visible: { isTrusted: true, isVisible: true },
  sites: { hasSites: true },
  pool: { size: 2 },
};

export function worldOf(kind: string): World {
  const topology = Object.assign(new Topology(false), PLAIN, KINDS[kind]);
  const wanted = kind === "mirrors" ? 2 : 0;
  do topology.routing = topology.chooseRouting();
  while (topology.routing.mirrors.length !== wanted);
  return Object.assign(new World(topology), { oversizedShare: 0 });
}

const RECORDS_OF_CODE = /^system \/ (WeakArrayList|ProtectedFixedArray|SharedFunctionInfoWrapper)$/;

/**
 * The bytes that each kind of object takes on the heap. The engine keeps compiling for days, so its code and
 * its own records of that code are left out.
 */
function sizesByKind(): Map<string, number> {
  const folder = mkdtempSync(join(tmpdir(), "growth-"));
  const { snapshot, nodes, strings } = JSON.parse(
    readFileSync(writeHeapSnapshot(join(folder, "heap")), "utf8"),
  );
  rmSync(folder, { recursive: true });
  const { node_fields: fields, node_types: types } = snapshot.meta;
  const [typeAt, nameAt, sizeAt] = ["type", "name", "self_size"].map((field) => fields.indexOf(field));
  const sizes = new Map<string, number>();
  for (let at = 0; at < nodes.length; at += fields.length) {
    const [type, name] = [types[0][nodes[at + typeAt]], strings[nodes[at + nameAt]]];
    if (type === "code" || RECORDS_OF_CODE.test(name)) continue;
    const kind = type === "object" ? name : type;
    sizes.set(kind, (sizes.get(kind) ?? 0) + nodes[at + sizeAt]);
  }
  return sizes;
}

/** Always the same node is replaced, so that the other connections grow old. */
async function replaceNode(world: World): Promise<void> {
  const { workers, history } = world;
  const old = world.beams.get(world.topology.nodes.billing.at(-1));
  old.halt();
  world.otp.delete(old);
  // A worker is known by its position, and this node's workers are the last ones.
  workers.length = workers.findIndex(({ process }) => process.node === old);
  await runFor(1000);
  world.startNode(old.name);
  await runFor(10_000);

  for (const { bridge, label } of world.replicas)
    if (CLUSTERS.some((id) => bridge.router(id).map.size > PLAIN.maxIdentities / 2))
      history.violate("recovery", `${label} keeps the nodes that have left`);
}

/**
 * Clears the simulator's own records, so that they do not count as growth of the heap.
 *
 * Do not inline this into the async function that calls it. While an async function waits, V8 can keep the
 * last value of a loop variable alive. Here that is a worker, which holds a replaced node's connections.
 */
function forgetRecords({ history, workers }: World, servers: number): void {
  for (const worker of workers.splice(servers)) worker.process.exit();
  for (const worker of workers) worker.forget();
  for (const list of [history.sent, history.relations, history.broadcasts, history.trace]) list.length = 0;
  history.monitored.clear();
}

/** Says how much the heap has grown in `hours`, after as many rounds again to warm up, or six at most. */
export async function measureGrowth(world: World, hours: number): Promise<string> {
  const { history, workers } = world;
  await world.start();
  const servers = workers.length;
  const heapAfter = async (rounds: number): Promise<Map<string, number>> => {
    for (let i = 0; i < rounds && history.violations.length === 0; i++) {
      await replaceNode(world);
      await demandRecovery(world);
      await runFor(ROUND_MS);
      forgetRecords(world, servers);
    }
    return sizesByKind();
  };
  const rounds = Math.ceil((hours * 3_600_000) / ROUND_MS);
  const before = await heapAfter(Math.min(rounds, 6));
  const grown = Array.from(await heapAfter(rounds), ([kind, bytes]) => ({
    kind,
    bytes: bytes - (before.get(kind) ?? 0),
  })).sort((one, other) => other.bytes - one.bytes);
  const most = grown.slice(0, 3).map(({ kind, bytes }) => `${kind} ${bytes}`);
  return `The heap grew by ${grown.reduce((sum, { bytes }) => sum + bytes, 0)} bytes (${most.join(", ")}).`;
}
