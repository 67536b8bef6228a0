// Runs one kind of configuration for a long simulated time, and measures how much the heap grows. The nodes stay connected, and a few
// calls cross every ten minutes. Anything that a timer or a call leaves behind adds up.
import { getHeapCodeStatistics, getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { demandRecovery } from "./recovery.ts";
import { runFor } from "./time.ts";
import { Topology } from "./topology.ts";
import { World } from "./world.ts";

const ROUND_MS = 600_000;
const PLAIN = {
  size: 1,
  maxRelations: undefined,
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

/** @returns by how many bytes the heap has grown in `hours`, after as many rounds again to warm up, or six at most */
export async function measureGrowth(world: World, hours: number): Promise<number> {
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("gc");
  const { history, workers } = world;
  await world.start();
  const servers = workers.length;
  const heapAfter = async (rounds: number): Promise<number> => {
    for (let i = 0; i < rounds && history.violations.length === 0; i++) {
      await demandRecovery(world);
      await runFor(ROUND_MS);
      // The simulator's own records must not count.
      for (const worker of workers.splice(servers)) worker.process.exit();
      for (const worker of workers) worker.forget();
      for (const list of [history.sent, history.relations, history.broadcasts, history.trace])
        list.length = 0;
    }
    // A collection that was already under way keeps whatever was allocated since it began.
    for (let i = 0; i < 3; i++) collect();
    const { used_heap_size: used } = getHeapStatistics();
    // The engine keeps compiling for a long time, which is not a leak.
    const { code_and_metadata_size: code, bytecode_and_metadata_size: bytecode } = getHeapCodeStatistics();
    return used - code - bytecode;
  };
  const rounds = Math.ceil((hours * 3_600_000) / ROUND_MS);
  const before = await heapAfter(Math.min(rounds, 6));
  return (await heapAfter(rounds)) - before;
}
