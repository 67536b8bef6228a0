// Measures how much a misbehaving node delays other nodes. Ten nodes make 1,000 calls a second to a service,
// directly, through a bridge, or through two bridges and a trunk. The table shows the slowest call and the
// number of failed calls. "BEAM blocked" is the slowest call on a separate connection, which shows that the
// service's own VM was unresponsive. --details adds the 99th percentile, the bridge's memory, the number of
// broken links and monitors, and the number of new atoms. Give --checkout twice to compare two built
// checkouts.
//
//   node bench/fairness.mjs [--checkout DIR]... [--ways plain,bridge,trunk] [--only "is frozen,floods"] [--seconds 15] [--rounds 1] [--details]
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath, pathToFileURL } from "node:url";
import { parseArgs } from "node:util";

import { MISBEHAVIOURS } from "../test/fairness/misbehaviours.ts";
import { Scene } from "../test/fairness/scene.ts";
import { digits, method, spread, table } from "./table.mjs";

/** The table mentions a blocked BEAM only if it was blocked for longer than this. */
const HALT_MS = 100;
/** The default timeout of `gen_server:call/2`. */
const TIMEOUT_MS = 5000;
const { values } = parseArgs({
  strict: false,
  options: {
    details: { type: "boolean" },
    checkout: { type: "string", multiple: true, default: [fileURLToPath(new URL("..", import.meta.url))] },
    ways: { type: "string", default: "plain,bridge,trunk" },
    only: { type: "string", default: ["nothing", ...Object.keys(MISBEHAVIOURS)].join() },
    seconds: { type: "string", default: "15" },
    rounds: { type: "string", default: "1" },
  },
});
/** Without a bridge, the checkout makes no difference. */
const checkoutsOf = (way) => (way === "plain" ? values.checkout.slice(-1) : values.checkout);
const columns = values.ways
  .split(",")
  .flatMap((way) => checkoutsOf(way).map((checkout) => ({ way, checkout })));
const ebin = mkdtempSync(join(tmpdir(), "isthmus-fairness-"));
const TITLES = { plain: "one cluster, no bridge", bridge: "a bridge", trunk: "two bridges and a trunk" };
const ROWS = {
  nothing: "no node misbehaves",
  "takes a feed": "a healthy node receives 40 MB/s",
  "is frozen": "that node is frozen",
  "does not read": "that node stops reading",
  floods: "a node sends a million messages",
  "forty floods": "40 nodes send 20 MB each",
  "twelve long messages": "12 nodes send a 100 MB message each",
  "sends 100 MB": "a node sends a 100 MB message",
  "a million keys": "a node sends a map with a million keys",
  "a million atoms": "a node sends a million new atoms",
  "made-up pids": "a node sends 200,000 invented pids",
  "chosen creations": "a node sends pids whose hashes collide",
  garbage: "a node sends broken frames",
  "a thousand sockets": "1,000 sockets connect and stay silent",
  "a million monitors": "a node creates a million monitors",
};
const DETAILS = ["99th percentile, ms", "memory, MiB", "broken links and monitors", "new atoms"];
try {
  execFileSync("erlc", [
    "-o",
    ebin,
    fileURLToPath(new URL("../test/erlang/isthmus_fairness.erl", import.meta.url)),
  ]);
  const rows = [];
  for (const what of values.only.split(",")) {
    const results = new Map(columns.map((column) => [column, []]));
    // The order alternates, because a run inherits the state of the machine's memory from the run before it.
    for (let i = 0; i < Number(values.rounds); i++)
      for (const column of i % 2 === 0 ? columns : columns.toReversed()) {
        const result = await measure(column, what);
        results.get(column).push(result);
        console.error(`${what}, ${column.way}, ${column.checkout}: ${cells(column, [result]).join(" | ")}`);
      }
    rows.push([ROWS[what] ?? what, ...columns.flatMap((column) => cells(column, results.get(column)))]);
  }
  const heads = columns.flatMap(({ way, checkout }) => [
    checkoutsOf(way).length > 1 ? `${TITLES[way]} (${checkout})` : TITLES[way],
    ...(values.details ? DETAILS : []),
  ]);
  console.log(`${table(["slowest call, ms", ...heads], rows)}\n\n${method(values.rounds)}`);
} finally {
  rmSync(ebin, { recursive: true, force: true });
}

function cells({ way }, rounds) {
  const failed = rounds.reduce((sum, round) => sum + round.failed, 0);
  const slowest = rounds.some(({ alive }) => !alive)
    ? "the BEAM crashes"
    : spread(rounds.map((round) => round.slowest));
  const halt = Math.max(...rounds.map((round) => round.halt));
  const still = way !== "plain" && halt > HALT_MS ? ` (BEAM blocked for ${digits(halt)})` : "";
  const details = values.details
    ? DETAILS.map((_, i) => spread(rounds.map((round) => round.details[i])))
    : [];
  return [`${slowest}${still}${failed === 0 ? "" : `, ${failed} failed`}`, ...details];
}

async function measure({ way, checkout }, what) {
  const dist = (name) => pathToFileURL(resolve(checkout, `packages/${name}/dist/index.js`)).href;
  const scene = await Scene.start({
    way,
    erl: "erl",
    ebin,
    count: 1_000_000,
    env: { ...process.env, HOME: ebin },
    modules: { bridge: dist("bridge"), trunk: dist("trunk") },
  });
  try {
    const { others } = scene;
    await sleep(2000);
    others.times = [];
    const atoms = await scene.ask("atoms");
    if (what !== "nothing") scene.misbehave(what).catch((error) => console.log(`  ${error.message}`));
    let halt = 0;
    for (
      const end = performance.now() + Number(values.seconds) * 1000;
      performance.now() < end;
      await sleep(5)
    ) {
      const asked = performance.now();
      await Promise.race([scene.ask("feeds"), sleep(end - asked)]).catch(() => undefined);
      halt = Math.max(halt, performance.now() - asked);
    }
    others.stop();
    for (const end = Date.now() + TIMEOUT_MS; others.waiting > 0 && Date.now() < end;) await sleep(10);
    const times = others.times.toSorted((one, other) => one - other);
    const failed = others.waiting + times.filter((time) => time > TIMEOUT_MS).length;
    const slowest = Math.max(others.oldest, times.at(-1) ?? 0);
    const grown = scene.alive ? (await scene.ask("atoms").catch(() => Number.NaN)) - atoms : Number.NaN;
    const most = times[Math.floor(times.length * 0.99)] ?? Number.NaN;
    return {
      alive: scene.alive,
      failed: scene.alive ? failed : 0,
      slowest,
      halt,
      details: [most, scene.memory / 2 ** 20, others.broken.length, grown],
    };
  } finally {
    await scene.stop();
  }
}
