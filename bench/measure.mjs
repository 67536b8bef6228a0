// Shared code of the benchmarks. It pins programs to cores, and measures the compared programs (the subjects)
// in alternating rounds.
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { startEpmdServer } from "@isthmus/epmd-client";
import { acceptingRisks } from "./accepted-risks.mjs";
import { pack } from "./packed.mjs";
import { digits, method, spread, table } from "./table.mjs";

export const HOST = "127.0.0.1";
const ROOT = fileURLToPath(new URL("..", import.meta.url));

/** The options that all benchmarks share. Parsing is not strict, so a benchmark can have more. */
const { values } = parseArgs({
  strict: false,
  options: {
    rounds: { type: "string", default: "3" },
    ms: { type: "string", default: "1000" },
    only: { type: "string" },
    checkout: { type: "string", multiple: true },
  },
});
export const options = values;

/** The Debian package that provides each external program or library. */
const PACKAGES = {
  erl: "erlang-base",
  erlc: "erlang-base",
  elixir: "elixir",
  haproxy: "haproxy",
  nginx: "nginx-light",
  openssl: "openssl",
  taskset: "util-linux",
  gcc: "gcc libc6-dev",
  erl_interface: "erlang-dev",
  javac: "default-jdk-headless",
  jinterface: "erlang-jinterface",
};

/** Returns the folder of an OTP library, or an empty string if it is not installed. */
export function otpLibrary(name) {
  const code = `io:put_chars(case code:lib_dir(${name}) of {error, _} -> ""; Folder -> Folder end), halt().`;
  return execFileSync("erl", ["-noshell", "-eval", code], { encoding: "utf8" });
}

/** Exits with installation advice if a program or library is missing. */
export function need(...names) {
  const has = (name) =>
    name.endsWith("interface") ? otpLibrary(name) !== "" : spawnSync("which", [name]).status === 0;
  const missing = names.filter((name) => !has(name));
  if (missing.length === 0) return;
  const packages = new Set(missing.map((name) => PACKAGES[name]));
  console.error(`${missing.join(", ")} not found. Install: apt-get install ${[...packages].join(" ")}`);
  process.exit(1);
}

need("erl", "erlc", "taskset");
export const folder = mkdtempSync(join(tmpdir(), "isthmus-bench-"));
const epmd = await startEpmdServer({ host: HOST, port: 0 });
const children = [];
process.once("exit", () => {
  for (const child of children) child.kill("SIGKILL");
  rmSync(folder, { recursive: true, force: true });
});
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(1));
execFileSync("erlc", ["-o", folder, join(ROOT, "bench/isthmus_bench.erl")]);

/**
 * Starts a program pinned to one core, so that the results do not depend on the kernel's scheduling.
 * The program marks its first line and each later answer with the string `ready`.
 */
export async function start(core, ready, command, args, epmdPort = epmd.port) {
  const child = spawn("taskset", ["-c", String(core % availableParallelism()), command, ...args], {
    stdio: ["pipe", "pipe", "inherit"],
    env: { ...process.env, HOME: folder, ERL_EPMD_PORT: String(epmdPort) },
  });
  children.push(child);
  let [last, resolve, reject] = [];
  const answer = () =>
    new Promise((...both) => {
      [resolve, reject] = both;
    });
  createInterface({ input: child.stdout }).on("line", (line) => {
    last = line;
    if (line.includes(ready)) resolve(line.replace(ready, ""));
  });
  child.once("exit", () => reject(new Error(`${command} has stopped: ${last}`)));
  const first = await answer();
  const ask = (words) => {
    child.stdin.write(`${words}\n`);
    return answer();
  };
  return {
    pid: child.pid,
    first,
    ask,
    printedBytes: () => child.stdout.bytesRead,
    stop: () => child.kill("SIGKILL"),
  };
}

/**
 * Starts a BEAM in one of the roles of isthmus_bench.erl. Source and sink share core 0, and the measured
 * program has core 1.
 */
export function beam(role, name, cookie, { core = 0, flags = [], args = [], epmdPort } = {}) {
  const node = ["-name", `${name}@${HOST}`, "-setcookie", cookie, "-start_epmd", "false"];
  const loopback = ["-kernel", "inet_dist_use_interface", "{127,0,0,1}"];
  const run = ["+sbwt", "none", "-pa", folder, "-s", "isthmus_bench", role, "-extra", ...args];
  return start(core, "= ", "erl", ["-noshell", ...node, ...loopback, ...flags, ...run], epmdPort);
}

/** Returns the configuration of cluster `id` for the bridge called `name`. */
export function cluster(id, name, hosts = [`${id}1@${HOST}`]) {
  return {
    node: `${name}_${id}@${HOST}`,
    cookie: `cookie_${id}`,
    listen: { host: HOST },
    epmd: { port: epmd.port },
    discovery: { hosts },
  };
}

/** The entries that the manual recommends, for the sink's server and function. */
export const RECOMMENDED = {
  routes: [
    { from: "a", to: "b", name: "bench", nodes: "b*" },
    { from: "a", to: "b", function: "isthmus_bench:echo/1", nodes: "b*" },
  ],
  // The nodes use plain messages to find each other and to count what has arrived.
  policy: [
    { action: "allow", from: "a", to: "b", names: "bench", operations: "info" },
    { action: "allow", from: "b", to: "a", pid: true, operations: "info" },
  ],
};

const packs = new Map();
/** Returns the path of a file in the packed `isthmus` of the given checkout, or of this one. */
export async function packed(file, checkout = ROOT) {
  if (!packs.has(checkout)) packs.set(checkout, pack(checkout, folder));
  return join(await packs.get(checkout), file);
}

/** Starts the packed `isthmus run` of the given checkout, or of this one. */
export async function bridge(name, configuration, checkout, core = 1) {
  const file = join(folder, `${name}.yaml`);
  writeFileSync(file, acceptingRisks(configuration), { mode: 0o600 });
  const command = await packed("bin/isthmus.js", checkout);
  return start(core, "isthmus started", process.execPath, [command, "run", "--log-format", "json", file]);
}

/** The CPU time that these processes have used so far, in microseconds. */
export function cpuOf(pids) {
  let ns = 0;
  for (const pid of pids) {
    for (const task of readdirSync(`/proc/${pid}/task`))
      ns += Number(readFileSync(`/proc/${pid}/task/${task}/schedstat`, "latin1").split(" ")[0]);
  }
  return ns / 1000;
}

/**
 * Measures a subject once. `source` sends to the nodes in `way`, and the CPU time of the processes in `pids`
 * is counted.
 */
export async function measure(source, { way, pids }, command, ms) {
  const before = pids && cpuOf(pids);
  const [kind, ...args] = command.split(" ");
  const [count, us, median, p99] = JSON.parse(await source.ask([kind, way, ms, ...args].join(" ")));
  return { count, us, median, p99, cpu: pids && cpuOf(pids) - before };
}

const RATE = ["per second", "CPU time each, µs"];
/** The rows that several tables share. `command` is sent to the source node. */
export const ROWS = {
  messages: { id: "messages", title: "one-way messages", command: "messages 64", figures: RATE },
  ask: {
    id: "ask",
    title: "one round trip",
    command: "ask 1 64",
    figures: ["median time, µs", "99th percentile, µs", "CPU time each, µs"],
  },
  terms: { id: "terms", title: "2 KB round trips, 64 at a time", command: "ask 64", figures: RATE },
  binaries: {
    id: "binaries",
    title: "1 MiB round trips, 4 at a time",
    command: "ask 4 1048576",
    figures: RATE,
  },
  call: {
    id: "call",
    title: "one `gen_server:call`",
    command: "call 1 64",
    figures: ["median time, µs", "CPU time each, µs"],
  },
  callers: { id: "callers", title: "calls, 64 at a time", command: "call 64 64", figures: RATE },
};

/** How each figure is computed from a measurement, keyed by its label in the tables. */
const FIGURES = {
  "per second": ({ count, us }) => (count * 1e6) / us,
  "median time, µs": ({ median }) => median,
  "99th percentile, µs": ({ p99 }) => p99,
  "CPU time each, µs": ({ count, cpu }) => cpu && cpu / count,
};

/**
 * V8 has compiled a bridge's hot code after about this many operations. Large messages would take too long to
 * get there.
 */
const WARM = { operations: 12_000, maxMs: 5000 };

async function warmUp(subject, run) {
  const end = performance.now() + WARM.maxMs;
  let operations = 0;
  do operations += (await run(subject, Number(options.ms) * 2)).count ?? WARM.operations;
  while (operations < WARM.operations && performance.now() < end);
}

/** Warms the subjects up, runs them in turn, and returns each subject's results by round. */
export async function turns(subjects, run) {
  const found = subjects.map(() => []);
  for (const subject of subjects) await warmUp(subject, run);
  for (let round = 0; round < Number(options.rounds); round++) {
    for (let i = 0; i < subjects.length; i++) {
      const turn = (i + round) % subjects.length;
      found[turn].push(await run(subjects[turn], Number(options.ms)));
    }
  }
  return found;
}

/**
 * A table with a column for each subject. With `isRatio`, the last column divides the second by the first.
 */
export async function compare(source, subjects, rows, isRatio = options.checkout?.length === 2) {
  const lines = [];
  for (const { way } of subjects) await source.ask(`up ${way} 0`);
  for (const { id, title, command, figures, without = [] } of rows) {
    if (options.only?.split(",").includes(id) === false) continue;
    const found = await turns(subjects, (subject, ms) =>
      without.includes(subject.title) ? {} : measure(source, subject, command, ms),
    );
    for (const name of figures) {
      const values = found.map((all) => all.map(FIGURES[name]));
      if (isRatio) values.push(values[1].map((value, i) => value / values[0][i]));
      lines.push([name === figures[0] ? `**${title}**: ${name}` : name, ...values.map(spread)]);
    }
  }
  const peaks = subjects.map(({ pids }) => pids && memoryMib(pids));
  if (isRatio) peaks.push(peaks[1] / peaks[0]);
  lines.push(["peak memory, MiB", ...peaks.map((peak) => (peak ? digits(peak) : "–"))]);
  return table(["", ...subjects.map(({ title }) => title), ...(isRatio ? ["second / first"] : [])], lines);
}

/** The resident memory of these processes: by default their peak, and with `VmRSS` the current value. */
export function memoryMib(pids, field = "VmHWM") {
  const kib = (pid) =>
    Number(new RegExp(`${field}:\\s+(\\d+)`).exec(readFileSync(`/proc/${pid}/status`, "latin1"))[1]);
  return pids.reduce((sum, pid) => sum + kib(pid), 0) / 1024;
}

/** Prints the result, and stops all programs. */
export function print(text) {
  console.log(`${text}\n\n${method(options.rounds)}`);
  process.exit();
}
