// The faults that soak.mjs injects into the nodes and the bridge. Each fault is over when its function
// returns.
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { isRoot, SoakBridge } from "./soak-bridge.mjs";
import { TICK_SECONDS } from "./soak-node.mjs";

const SECONDS = 1000;

/** Freezes a process for `ms`. Its connections stay open but carry nothing. */
const paused = (ms) => async (node) => {
  node.child.kill("SIGSTOP");
  await sleep(ms);
  node.child.kill("SIGCONT");
};

const FAULTS = {
  "the application of NODE restarts": async (node) => {
    await node.ask("{restart,3000}");
    await sleep(3 * SECONDS);
  },
  "NODE is killed": async (node) => {
    await node.kill();
    await node.start();
  },
  "the connections of NODE stall for 2 s": paused(2 * SECONDS),
  "the connections of NODE stall for longer than the tick time": paused(TICK_SECONDS * 1.5 * SECONDS),
  "the connections of the bridge stall for 2 s": (_, bridge) => paused(2 * SECONDS)(bridge),
  "the state file's folder is missing": async (_, bridge) => {
    const restore = bridge.hideState();
    await sleep(25 * SECONDS);
    restore();
  },
  "a reload is refused": async (_, bridge) => {
    const from = bridge.lines().length - 1;
    bridge.write({ routes: [{ from: "a", to: "nowhere", nmae: "checker" }] });
    bridge.reload();
    await bridge.logged("configuration not reloaded", from);
    bridge.write({});
    bridge.reload();
    await bridge.logged("configuration reloaded", from);
  },
  "a second bridge has the same names": async (_, bridge) => {
    const second = new SoakBridge(
      twinOf(bridge.configuration),
      mkdtempSync(join(bridge.folder, "second-")),
      bridge.nameServer,
    );
    try {
      await second.start();
      await sleep(15 * SECONDS);
    } finally {
      await second.stop();
    }
  },
};

/** The same configuration without epmd registration, to simulate a duplicate bridge on another host. */
const twinOf = ({ clusters, ...others }) => {
  const twin = Object.entries(clusters).map(([id, all]) => [
    id,
    { ...all, epmd: { ...all.epmd, register: false } },
  ]);
  return { ...others, clusters: Object.fromEntries(twin) };
};

/** The faults that need root, because the bridge must have its own disk and DNS server. */
const MOUNTED = {
  "the log's disk is full": async (_, bridge) => {
    const free = bridge.fillDisk();
    await sleep(20 * SECONDS);
    free();
  },
  "the name server is silent": async (_, { nameServer }) => {
    nameServer.isSilent = true;
    await sleep(30 * SECONDS);
    nameServer.isSilent = false;
  },
};

/** A seeded generator of random numbers between 0 and 1. */
function numbers(seed) {
  let state = seed;
  return () => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return state / 2 ** 32;
  };
}

/**
 * @returns a function that injects the next fault. Every fault occurs once, in random order, before any is
 * repeated.
 */
export function randomFaults(seed, nodes, bridge) {
  const random = numbers(seed);
  const pick = (list) => list.splice(Math.floor(random() * list.length), 1)[0];
  let left = [];
  return async () => {
    if (left.length === 0) left = Object.entries({ ...FAULTS, ...(isRoot ? MOUNTED : {}) });
    const [title, run] = pick(left);
    const node = pick([...nodes]);
    console.log(`         ${title.replace("NODE", node.id)}`);
    await run(node, bridge);
  };
}
