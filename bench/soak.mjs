// A soak test of one bridge between two clusters of two BEAM nodes. It runs the load of test/faults in both
// directions and injects the faults of soak-faults.mjs. At the end it reports whether memory or open files
// grew, and whether any message was lost without notice, duplicated or reordered, or any call hung.
//
//   node bench/soak.mjs [--minutes 30] [--interval 1000] [--fault-every 60] [--sample-every 30] [--seed 1]
// --fault-every and --sample-every are in seconds. --interval is the pause of each of the 136 clients, in
// milliseconds. Build first. It needs erl, erlc and epmd in PATH. If ISTHMUS_OTP_27 is set, cluster b runs on
// that installation. The full disk and the DNS outage need root. The exit status is 1 if the test fails.
import { execFileSync, spawn } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { NameServer } from "./name-server.mjs";
import { isRoot, SoakBridge } from "./soak-bridge.mjs";
import { randomFaults } from "./soak-faults.mjs";
import { freePort, SoakNode, stopped, TICK_SECONDS } from "./soak-node.mjs";

const WRONG = ["lost", "duplicated", "reordered", "hung", "implausible", "corrupt", "impostors", "crashed"];
const MIB = 1024 * 1024;
const checkerSource = fileURLToPath(new URL("../test/erlang/isthmus_checker.erl", import.meta.url));

async function soak() {
  const { values } = parseArgs({
    options: {
      minutes: { type: "string", default: "30" },
      interval: { type: "string", default: "1000" },
      "fault-every": { type: "string", default: "60" },
      "sample-every": { type: "string", default: "30" },
      seed: { type: "string", default: "1" },
    },
  });
  const duration = Number(values.minutes) * 60_000;
  const folder = mkdtempSync(join(tmpdir(), "isthmus-soak-"));
  const ended = [];
  const end = async () => {
    for (const stop of ended.splice(0).reverse()) await stop();
    rmSync(folder, { recursive: true, force: true });
  };
  process.once("SIGINT", () => end().then(() => process.exit(130)));
  try {
    const load = `interval => ${Number(values.interval)}, burst => 5, big_every => 400`;
    const { nodes, bridge, first } = await start(folder, load, ended);
    const good = await watch(nodes, bridge, {
      duration,
      first,
      strike: randomFaults(Number(values.seed), nodes, bridge),
      sampleMs: Number(values["sample-every"]) * 1000,
      faultMs: Number(values["fault-every"]) * 1000,
    });
    process.exitCode = good ? 0 : 1;
  } finally {
    await end();
  }
}

async function start(folder, load, ended) {
  const newer = process.env.ISTHMUS_OTP_27;
  const clusters = {
    a: { bin: "", cookie: "cookie_of_a", epmd: await freePort() },
    b: { bin: newer ? `${newer}/bin/` : "", cookie: "cookie_of_b", epmd: await freePort() },
  };
  for (const [id, { bin, epmd }] of Object.entries(clusters)) {
    mkdirSync(join(folder, id));
    execFileSync(`${bin}erlc`, ["-o", join(folder, id), checkerSource]);
    const child = spawn(`${bin}epmd`, ["-address", "127.0.0.1", "-port", String(epmd)], { stdio: "ignore" });
    ended.push(() => stopped(child));
  }
  const nodes = ["a1", "a2", "b1", "b2"].map((id) => new SoakNode(id, id[0], clusters[id[0]], folder));
  for (const node of nodes) {
    ended.push(() => stopped(node.child));
    await node.start();
  }
  const nameServer = isRoot ? new NameServer("127.0.0.98") : undefined;
  await nameServer?.start();
  ended.push(() => nameServer?.socket.close());
  const bridge = new SoakBridge(configurationOf(nodes, clusters), folder, nameServer);
  ended.push(() => bridge.stop());
  await bridge.start();
  await sleep(10_000);
  const first = await sampleOf(nodes, bridge, true, Date.now());
  for (const node of nodes) {
    const far = nodes.filter(({ cluster }) => cluster !== node.cluster);
    const peers = far.map(({ id }) => `{checker_${id},'bridge@127.0.0.1'}`);
    const groups = `{checker_${node.id},checkers_${node.cluster},checkers_${far[0].cluster}}`;
    await node.load(`{start,[${peers}],#{${load},groups => ${groups}}}`);
  }
  return { nodes, bridge, first };
}

function configurationOf(nodes, clusters) {
  const cluster = (id) => ({
    node: "bridge@127.0.0.1",
    cookie: clusters[id].cookie,
    listen: { host: "127.0.0.1" },
    epmd: { host: "127.0.0.1", port: clusters[id].epmd, embedded: "never" },
    // The last entry simulates a retired node whose host name no longer resolves.
    discovery: {
      hosts: [...nodes.filter((node) => node.cluster === id).map(({ name }) => name), "old@old.invalid"],
    },
    tick_time: TICK_SECONDS,
  });
  const operations = ["send", "monitor"];
  const routes = nodes.map(({ id, name, cluster: to }) => {
    return { from: to === "a" ? "b" : "a", to, name: "checker", as: `checker_${id}`, node: name, operations };
  });
  const groups = [
    { from: "a", to: "b" },
    { from: "b", to: "a" },
  ].flatMap((way) => [
    { ...way, groups: "{checker,*}" },
    { ...way, groups: `checkers_${way.to}`, mode: "fan_out" },
  ]);
  return {
    clusters: { a: cluster("a"), b: cluster("b") },
    routes,
    groups,
    policy: [{ action: "allow", pid: true }],
  };
}

async function watch(nodes, bridge, { duration, first, strike, sampleMs, faultMs }) {
  const startedAt = Date.now();
  const samples = [];
  console.log(
    "  time   rss MiB  heap MiB    files  identities  relations  forwarded/s  cpu %  BEAM MiB  log KiB  notices  wrong",
  );
  let quarter = 1;
  let struckAt = startedAt;
  while (Date.now() - startedAt < duration) {
    await sleep(Math.min(sampleMs, Math.max(0, startedAt + duration - Date.now())));
    const share = (Date.now() - startedAt) / duration;
    const collect = share >= quarter / 4;
    if (collect) quarter = Math.floor(share * 4) + 1;
    const sample = await sampleOf(nodes, bridge, collect, startedAt, samples.at(-1));
    samples.push(sample);
    console.log(lineOf(sample));
    if (Date.now() - struckAt < faultMs || share >= 1) continue;
    struckAt = Date.now();
    await strike();
  }
  await goingOn(nodes);
  await quiesce(nodes);
  const last = await sampleOf(nodes, bridge, true, startedAt, samples.at(-1));
  return verdict(nodes, samples, first, last);
}

async function sampleOf(nodes, bridge, collected, startedAt, before) {
  const state = await bridge.sample(collected);
  const reports = await Promise.all(nodes.map((node) => node.report()));
  const sum = (name) => reports.reduce((total, report) => total + (report[name] ?? 0), 0);
  const at = Date.now() - startedAt;
  const seconds = (at - (before?.at ?? 0)) / 1000;
  return {
    ...state,
    at,
    collected,
    perSecond: (state.forwarded - (before?.forwarded ?? 0)) / seconds,
    cpu: (state.cpuMs - (before?.cpuMs ?? 0)) / seconds / 10,
    beam: sum("memory"),
    notices: sum("notices"),
    wrong: WRONG.reduce((total, name) => total + sum(name), 0),
  };
}

function lineOf({ at, rss, heap, collected, files, identities, relations, perSecond, cpu, beam, ...rest }) {
  const minutes = `${Math.floor(at / 60_000)}:${String(Math.floor(at / 1000) % 60).padStart(2, "0")}`;
  const cells = [
    [minutes, 6],
    [(rss / MIB).toFixed(1), 9],
    [`${(heap / MIB).toFixed(1)}${collected ? "*" : " "}`, 10],
    [files, 8],
    [identities, 11],
    [relations, 10],
    [perSecond.toFixed(0), 10],
    [cpu.toFixed(1), 6],
    [(beam / MIB).toFixed(1), 9],
    [(rest.log / 1024).toFixed(0), 8],
    [rest.notices, 8],
    [rest.wrong, 6],
  ];
  return cells.map(([cell, width]) => String(cell).padStart(width)).join(" ");
}

/**
 * Waits until every client has made progress. Without this check, a stuck client would pass, because it
 * reports no errors.
 */
async function goingOn(nodes) {
  for (const node of nodes) {
    const before = await node.ask("progress");
    for (const limit = Date.now() + 60_000; ; await sleep(100)) {
      const now = await node.ask("progress");
      const behind = Object.keys(before).filter((client) => now[client] === before[client]);
      if (behind.length === 0) break;
      if (Date.now() > limit) throw new Error(`clients of ${node.id} are stuck: ${behind.join(" ")}`);
    }
  }
}

/** Stops the load, and waits until no request is open. */
async function quiesce(nodes) {
  await Promise.all(nodes.map((node) => node.ask("quiesce")));
  for (const node of nodes) {
    for (const limit = Date.now() + 60_000; ; await sleep(100)) {
      const { clients, workers } = await node.ask("report");
      if (clients === 0 && workers === 0) break;
      if (Date.now() > limit) throw new Error(`${node.id} still has ${clients} clients, ${workers} workers`);
    }
  }
}

async function verdict(nodes, samples, first, last) {
  const reports = await Promise.all(nodes.map((node) => node.report()));
  const sum = (name) => reports.reduce((total, report) => total + (report[name] ?? 0), 0);
  const quarters = [1, 2, 3, 4].map((i) => samples[Math.max(0, Math.round((samples.length * i) / 4) - 1)]);
  const mib = (bytes) => (bytes / MIB).toFixed(1);
  const row = (title, name, of = samples) => {
    const slope = (slopePerHour(of.slice(Math.floor(of.length / 4)), name) / MIB).toFixed(1);
    console.log(
      `${title} at 25, 50, 75, 100 %: ${quarters.map((one) => mib(one[name])).join(", ")} MiB; ${slope} MiB/h`,
    );
  };
  const heaps = samples.filter(({ collected }) => collected);
  console.log("\nafter the first quarter, slope by least squares:");
  row("bridge rss ", "rss");
  row("BEAM memory", "beam");
  console.log(
    `bridge heap after collection: ${heaps.map(({ heap }) => mib(heap)).join(", ")} MiB; idle ${mib(last.heap)}`,
  );
  console.log(
    `before the load and after it: files ${first.files}, ${last.files}; relations ${first.relations}, ${last.relations}; ` +
      `identities ${first.identities}, ${last.identities}; log ${(last.log / 1024).toFixed(0)} KiB`,
  );
  for (const problem of last.problems) console.log(`problem: ${problem}`);
  for (const name of ["sent", "calls", "failed_calls", "cut_short", "notices", "gaps", "late"])
    console.log(`${name}: ${sum(name)}`);
  const wrong = WRONG.map((name) => `${name} ${sum(name)}`).join(", ");
  for (const node of nodes) {
    for (const note of Object.values(await node.ask("wrong"))) console.log(`${node.id}: ${note}`);
  }
  // Compare the means of whole quarters, so that the timing of one garbage collection cannot decide the
  // result.
  const part = Math.floor(samples.length / 4);
  const mean = (of) => of.reduce((total, { rss }) => total + rss, 0) / of.length;
  const growth = mean(samples.slice(-part)) / mean(samples.slice(part, 2 * part)) - 1;
  const heapGrowth = heaps.at(-1).heap / heaps[0].heap - 1;
  const flat = growth < 0.1 && heapGrowth < 0.1;
  const right =
    WRONG.every((name) => sum(name) === 0) && last.relations === first.relations && last.files <= first.files;
  console.log(
    `verdict: memory ${flat ? "flat" : "NOT FLAT"} (rss of the last quarter against the second ${percent(growth)}, ` +
      `heap ${percent(heapGrowth)}); ${right ? "nothing" : "SOMETHING"} wrong: ${wrong}`,
  );
  return flat && right;
}

function percent(share) {
  return `${share < 0 ? "" : "+"}${(share * 100).toFixed(1)} %`;
}

function slopePerHour(samples, name) {
  const n = samples.length;
  const x = samples.map(({ at }) => at / 3_600_000);
  const y = samples.map((sample) => sample[name]);
  const meanX = x.reduce((a, b) => a + b, 0) / n;
  const meanY = y.reduce((a, b) => a + b, 0) / n;
  const above = x.reduce((total, one, i) => total + (one - meanX) * (y[i] - meanY), 0);
  return above / x.reduce((total, one) => total + (one - meanX) ** 2, 0);
}

await soak();
