// How the cost of a message grows with what a bridge has to do: CPU time of `isthmus run` between BEAMs, and where there are many
// nodes, between nodes of @isthmus/core.
//
//   node bench/scale.mjs [--only routes,nodes,clusters,members,keys,pids] [--rounds 3] [--ms 1000]
import { fileURLToPath } from "node:url";
import { startNode } from "@isthmus/core";
import { atom, tuple } from "@isthmus/etf";
import { spread, table } from "./table.mjs";

if (process.argv[2] === "nodes") await nodes(JSON.parse(process.argv[3]));
else await scale();

async function scale() {
  const { beam, bridge, cluster, cpuOf, HOST, measure, options, print, start, turns } = await import(
    "./measure.mjs"
  );
  const sink = await beam("sink", "b1", "cookie_b", { args: ["10000"] });
  const source = await beam("source", "a1", "cookie_a");
  const toBench = { from: "a", to: "b", name: "bench", node: `b1@${HOST}` };

  /** A bridge between a and b with more in its configuration. */
  async function between(name, { routes = [], clusters = {}, ...more } = {}) {
    const all = { a: cluster("a", name), b: cluster("b", name), ...clusters };
    const { pid, stop } = await bridge(name, { clusters: all, routes: [toBench, ...routes], ...more });
    await source.ask(`up ${all.a.node} 0`);
    return { way: all.a.node, pids: [pid], stop };
  }

  /** Nodes of `ids`, each connected with the bridge's node in its cluster. */
  const startNodes = (bridgeName, ids) => {
    const list = ids.map((id, i) => ({
      name: `n${i}@${HOST}`,
      cookie: `cookie_${id}`,
      peer: `${bridgeName}_${id}@${HOST}`,
    }));
    return start(0, "= ", process.execPath, [fileURLToPath(import.meta.url), "nodes", JSON.stringify(list)]);
  };

  /** For each row its sizes, and what gives a subject and command for one. `per`: what a message has of what is counted. */
  const ROWS = {
    routes: {
      title: "routes and rules, all in use: a message",
      sizes: [10, 100, 1000, 10_000],
      subject: async (count) => {
        const names = Array.from({ length: count }, (_, i) => `service${i}`);
        const routes = names.map((name) => ({ ...toBench, name }));
        const policy = names.map((name) => ({
          action: "allow",
          from: "a",
          to: "b",
          names: name,
          max_bytes: 1000,
        }));
        return { ...(await between(`routes${count}`, { routes, policy })), command: `names ${count}` };
      },
    },
    clusters: {
      title: "clusters, a ring of routes: a message",
      sizes: [2, 30, 100, 300],
      subject: async (count) => {
        const ids = Array.from({ length: count - 2 }, (_, i) => `c${i}`);
        const name = `clusters${count}`;
        const ring = ["b", ...ids, "a"].map((id, i, all) => ({
          from: id,
          to: all[i + 1],
          name: "bench",
          node: i < ids.length ? `n${i}@${HOST}` : `a1@${HOST}`,
        }));
        const clusters = Object.fromEntries(ids.map((id) => [id, cluster(id, name, [])]));
        const one = await between(name, { clusters, routes: ring.slice(0, -1) });
        const others = await startNodes(name, ids);
        return { ...one, command: "messages 64", stop: () => [one, others].map(({ stop }) => stop()) };
      },
    },
    nodes: {
      title: "nodes that share 200 calls in flight: a call",
      sizes: [1, 10, 100, 1000],
      subject: async (count) => {
        const one = await between(`nodes${count}`);
        const all = await startNodes(`nodes${count}`, Array(count).fill("a"));
        return { ...one, from: all, command: "ask 200", stop: () => [one, all].map(({ stop }) => stop()) };
      },
    },
    keys: {
      title: "keys of a map: a key",
      sizes: [5, 50, 500, 10_000],
      per: () => 10_000,
      subject: async (count) => ({ ...(await between(`keys${count}`)), command: `keys ${count}` }),
    },
    pids: {
      title: "different pids: a pid",
      sizes: [1, 1000, 100_000, 1_000_000],
      per: () => 100,
      subject: async (count) => ({ ...(await between(`pids${count}`)), command: `pids ${count}` }),
    },
    members: {
      title: "members of 100 groups: one more",
      sizes: [1000, 10_000, 30_000, 90_000],
      subject: async (count) => {
        const one = await between(`members${count}`, { groups: [{ from: "a", to: "b", groups: "*" }] });
        const seen = (all) => source.ask(`members ${one.way} 0 ${all}`);
        await sink.ask(`fill ${count}`);
        await seen(count);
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
      const one = await subject(size);
      const [rounds] = await turns(
        [one],
        (_, ms) => one.join?.() ?? measure(one.from ?? source, one, one.command, ms),
      );
      one.stop();
      cells.push(
        `${size.toLocaleString("en")}: ${spread(rounds.map(({ count, cpu }) => cpu / count / per(size)))}`,
      );
    }
    lines.push([title, ...cells]);
  }
  print(table(["µs of the bridge's CPU", "", "", "", ""], lines));
}

/** Many nodes in one process. Each line of input asks them to keep so many requests in flight, for some milliseconds. */
async function nodes(list) {
  const [ask, up] = [atom("ask"), atom("up")];
  let onAnswer;
  const connect = async ({ name, cookie, peer }) => {
    const node = await startNode({ name, cookie, listen: false });
    await node.connect(peer);
    const self = node.spawn({ onMessage: () => onAnswer() });
    return () => self.send({ name: "bench", node: peer }, tuple(ask, self.pid, up));
  };
  const all = [];
  // no more at once than ports accept before they know the cookie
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
