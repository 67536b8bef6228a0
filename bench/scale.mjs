// Measures how the bridge's CPU time per message grows with the number of routes, clusters, nodes and so on.
// The peers are BEAM nodes, except where many are needed, which are nodes of @isthmus/core. With two
// checkouts, each cell divides the second by the first.
//
//   node bench/scale.mjs [--checkout DIR [--checkout DIR]] [--only routes,nodes,clusters,members,keys,pids] [--rounds 3] [--ms 1000]
import { fileURLToPath } from "node:url";
import { startNode } from "@isthmus/core";
import { NO_RISK } from "./accepted-risks.mjs";
import { spread, table } from "./table.mjs";

if (process.argv[2] === "nodes") await nodes(JSON.parse(process.argv[3]));
else await scale();

async function scale() {
  const { beam, bridge, cluster, cpuOf, HOST, measure, options, print, start, turns } = await import(
    "./measure.mjs"
  );
  const sink = await beam("sink", "b1", "cookie_b", { args: ["10000"] });
  const source = await beam("source", "a1", "cookie_a");
  const toBench = { from: "a", to: "b", name: "bench", node: `b1@${HOST}`, operations: "send" };
  const openPids = { action: "allow", from: ["a", "b"], to: ["a", "b"], pid: true };

  const checkouts = options.checkout ?? [undefined];

  /** Starts a bridge between the clusters a and b, with additional configuration. */
  async function between({ name, checkout }, { routes = [], clusters = {}, policy = [], ...more } = {}) {
    const all = { a: cluster("a", name), b: cluster("b", name), ...clusters };
    const { pid, stop } = await bridge(
      name,
      { clusters: all, routes: [toBench, ...routes], policy: [...policy, openPids], ...more },
      checkout,
    );
    await source.ask(`up ${all.a.node} 0`);
    return { way: all.a.node, pids: [pid], stop };
  }

  /** Starts one node for each cluster in `ids`, and connects it to the bridge. */
  const startNodes = (bridgeName, ids) => {
    const list = ids.map((id, i) => ({
      name: `n${i}@${HOST}`,
      cookie: `cookie_${id}`,
      peer: `${bridgeName}_${id}@${HOST}`,
    }));
    return start(0, "= ", process.execPath, [fileURLToPath(import.meta.url), "nodes", JSON.stringify(list)]);
  };

  /** `subject` starts the programs for one size. `per` is the number of keys or pids in one message. */
  const ROWS = {
    routes: {
      title: "per message, by number of routes and rules",
      sizes: [10, 100, 1000, 2000],
      subject: async (count, which) => {
        const names = Array.from({ length: count }, (_, i) => `service${i}`);
        const routes = names.map((name) => ({ ...toBench, ...NO_RISK, name }));
        const policy = names.map((name) => ({
          action: "allow",
          from: "a",
          to: "b",
          names: name,
          operations: "send",
          max_bytes: 1000,
          accept_warnings: "open_pid",
        }));
        return { ...(await between(which, { routes, policy })), command: `names ${count}` };
      },
    },
    clusters: {
      title: "per message, by number of clusters",
      sizes: [2, 30, 100, 300],
      subject: async (count, which) => {
        const ids = Array.from({ length: count - 2 }, (_, i) => `c${i}`);
        const { name } = which;
        const ring = ["b", ...ids, "a"].map((id, i, all) => ({
          from: id,
          to: all[i + 1],
          name: "bench",
          node: i < ids.length ? `n${i}@${HOST}` : `a1@${HOST}`,
        }));
        const clusters = Object.fromEntries(ids.map((id) => [id, cluster(id, name, [])]));
        const one = await between(which, { clusters, routes: ring.slice(0, -1) });
        const others = await startNodes(name, ids);
        return { ...one, command: "messages 64", stop: () => [one, others].map(({ stop }) => stop()) };
      },
    },
    nodes: {
      title: "per call, by number of calling nodes",
      sizes: [1, 10, 100, 1000],
      subject: async (count, which) => {
        const one = await between(which);
        const all = await startNodes(which.name, Array(count).fill("a"));
        return { ...one, from: all, command: "call 200", stop: () => [one, all].map(({ stop }) => stop()) };
      },
    },
    keys: {
      title: "per map key, by size of the map",
      sizes: [5, 50, 500, 10_000],
      per: () => 10_000,
      subject: async (count, which) => ({ ...(await between(which)), command: `keys ${count}` }),
    },
    pids: {
      title: "per pid, by number of different pids",
      sizes: [1, 1000, 100_000, 1_000_000],
      per: () => 100,
      subject: async (count, which) => ({ ...(await between(which)), command: `pids ${count}` }),
    },
    members: {
      title: "per group join, by number of members",
      sizes: [1000, 10_000, 30_000, 90_000],
      subject: async (count, which) => {
        const one = await between(which, { groups: [{ from: "a", to: "b", groups: "*" }] });
        // Each running bridge adds its own proxy for every member.
        const seen = (all, bridges = checkouts.length) => source.ask(`members ${one.way} 0 ${all * bridges}`);
        await sink.ask(`fill ${count}`);
        await seen(count, which.index + 1);
        const join = async () => {
          const before = cpuOf(one.pids);
          await Promise.all([sink.ask("join 1000"), seen(count + 1000)]);
          const cpu = cpuOf(one.pids) - before;
          await Promise.all([sink.ask("leave"), seen(count)]);
          return { count: 1000, cpu };
        };
        return { ...one, join };
      },
    },
  };

  const lines = [];
  for (const [id, { title, sizes, per = () => 1, subject }] of Object.entries(ROWS)) {
    if (options.only?.split(",").includes(id) === false) continue;
    const cells = [];
    for (const size of sizes) {
      const subjects = [];
      for (const [index, checkout] of checkouts.entries())
        subjects.push(await subject(size, { name: `${id}${size}_${index}`, checkout, index }));
      const found = await turns(
        subjects,
        (one, ms) => one.join?.() ?? measure(one.from ?? source, one, one.command, ms),
      );
      for (const one of subjects) one.stop();
      const [first, second] = found.map((rounds) => rounds.map(({ count, cpu }) => cpu / count / per(size)));
      cells.push(`${size.toLocaleString("en")}: ${spread(second?.map((cpu, i) => cpu / first[i]) ?? first)}`);
    }
    lines.push([title, ...cells]);
  }
  const unit = checkouts.length === 2 ? "second / first" : "µs";
  print(table([`CPU time of the bridge, ${unit}`, "", "", "", ""], lines));
}

/**
 * Runs many nodes in one process. Each line of input says how many calls to keep in flight, and for how long.
 */
async function nodes(list) {
  const request = Buffer.alloc(64);
  let onAnswer;
  const connect = async ({ name, cookie, peer }) => {
    const node = await startNode({ name, cookie, listen: false });
    await node.connect(peer);
    // Like `gen_server:call`, this monitors the server, which is most of a call's cost for the bridge.
    return () =>
      node.call({ name: "bench", node: peer }, request, { timeoutMs: 60_000 }).then(() => onAnswer());
  };
  const all = [];
  // Connect in batches, because the bridge limits the number of unauthenticated connections.
  while (all.length < list.length)
    all.push(...(await Promise.all(list.slice(all.length, all.length + 50).map(connect))));
  console.log("= ready");
  for await (const line of (await import("node:readline")).createInterface({ input: process.stdin })) {
    const [, , ms, window] = line.split(" ").map(Number);
    const started = performance.now();
    const count = await new Promise((resolve) => {
      let [sent, answered] = [0, 0];
      onAnswer = () => {
        answered++;
        if (performance.now() - started < ms) all[sent++ % all.length]();
        else if (answered === sent) resolve(answered);
      };
      while (sent < window) all[sent++ % all.length]();
    });
    console.log(`= [${count},${Math.round((performance.now() - started) * 1000)},0,0]`);
  }
}
