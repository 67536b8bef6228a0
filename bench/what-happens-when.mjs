// Writes a table of bench/results.md: a service gets 100 calls a second through a bridge while something
// fails. Build first.
// Needs Linux with erl, mix, epmd, ip, nft and unshare. Everything runs in namespaces of its own.
//
//   node bench/what-happens-when.mjs [--rounds 3] [--only "rolling deploy"]
//
// With --only, it prints the rows whose title contains that string, and leaves the page alone.
import { spawn, spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { acceptingRisks } from "./accepted-risks.mjs";
import { NameServer } from "./name-server.mjs";
import { method, spread, table, writeTable } from "./table.mjs";

const INSIDE = "ISTHMUS_BENCH_INSIDE";
if (process.env[INSIDE] === undefined) {
  const own = ["--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"];
  const asRoot = process.getuid() === 0 ? [] : ["--user", "--map-root-user"];
  const env = { ...process.env, [INSIDE]: "1" };
  const command = [...asRoot, ...own, process.execPath, ...process.argv.slice(1)];
  process.exit(spawnSync("unshare", command, { stdio: "inherit", env }).status ?? 1);
}

const { values } = parseArgs({
  strict: false,
  options: { rounds: { type: "string", default: "3" }, only: { type: "string", default: "" } },
});
const COMMAND = fileURLToPath(new URL("../packages/isthmus/bin/isthmus.js", import.meta.url));
const PAGE = fileURLToPath(new URL("results.md", import.meta.url));
const SECONDS = 1000;
/** The timeout of each call. */
const TIMEOUT_MS = 5 * SECONDS;
const BRIDGE = "10.0.0.5";
const SHOP = "10.0.0.11";
const HOSTS = { "billing1.internal": "10.0.1.11", "billing2.internal": "10.0.1.12" };

const folder = mkdtempSync(join(tmpdir(), "isthmus-bench-"));
const disk = join(folder, "disk");
const file = join(folder, "isthmus.yaml");

const SERVICE = `
Serve = fun Loop() -> receive {'$gen_call', From, _} -> gen_server:reply(From, ok), Loop() end end,
Start = fun() -> register(orders, spawn(Serve)), io:format("ready~n") end,
spawn(fun() -> Start(), (fun Again() -> case io:get_line("") of
  "stop\\n" -> exit(whereis(orders), kill), Again();
  "start\\n" -> Start(), Again();
  _ -> halt() end end)() end).`;
const TO = `'to_billing@${BRIDGE}'`;
const REQUEST = "erlang:unique_integer([positive, monotonic])";
const SERVER_CALL = `gen_server:call({orders, ${TO}}, ${REQUEST}, ${TIMEOUT_MS})`;
const FUNCTION_CALL = `erpc:call(${TO}, 'Elixir.Billing.Invoices', create, [${REQUEST}], ${TIMEOUT_MS})`;
const caller = (call) => `
Call = fun() -> At = os:system_time(millisecond),
  Result = try ${call} catch
    exit:{{nodedown, _}, _} -> nodedown; error:{erpc, Reason} -> Reason; exit:{exception, _} -> exception;
    exit:{Reason, _} when is_atom(Reason) -> Reason; _:_ -> other end,
  printer ! {Result, At, os:system_time(millisecond)} end,
Print = fun Loop() -> receive {Result, From, To} -> io:format("~p ~b ~b~n", [Result, From, To]), Loop() end end,
register(printer, spawn(Print)),
io:format("ready~n"),
spawn(fun Again() -> spawn(Call), timer:sleep(10), Again() end).`;

/** Events with two plain Erlang nodes. Each function returns when everything is as it was before. */
const EVENTS = {
  "the server stops on one of two nodes": async ({ service }) => {
    service.tell("stop");
    await sleep(2 * SECONDS);
    await service.tell("start");
  },
  "one of two nodes is stopped": async ({ service }) => {
    await service.end("SIGTERM");
    await service.start();
  },
  "one of two nodes crashes": async ({ service }) => {
    await service.end("SIGKILL");
    await service.start();
  },
  "both nodes crash, and restart after 5 s": async ({ service, other }) => {
    await Promise.all([service.end("SIGKILL"), other.end("SIGKILL")]);
    await sleep(5 * SECONDS);
    await Promise.all([service.start(), other.start()]);
  },
  "the network to one of two nodes is cut": async ({ cut }) => {
    const restore = cut(HOSTS["billing1.internal"]);
    // The bridge notices the cut within 5/4 of tick_time, so wait longer than that.
    await sleep(80 * SECONDS);
    restore();
  },
  "the network to the callers is cut for 2 s": async ({ cut }) => {
    const restore = cut(SHOP);
    await sleep(2 * SECONDS);
    restore();
  },
  "DNS is down while a node restarts": async ({ names, service }) => {
    names.isSilent = true;
    await service.end("SIGKILL");
    await service.start();
    await sleep(20 * SECONDS);
    names.isSilent = false;
  },
  "the disk with the log and the state file is full": async () => {
    const filler = join(disk, "filler");
    // dd writes until the disk is full.
    spawnSync("dd", ["if=/dev/zero", `of=${filler}`, "bs=64k"]);
    await sleep(15 * SECONDS);
    rmSync(filler);
  },
  "the bridge is restarted": async ({ bridge }) => {
    await bridge.end("SIGTERM");
    bridge.start();
  },
  "the bridge crashes and is restarted": async ({ bridge }) => {
    await bridge.end("SIGKILL");
    bridge.start();
  },
};

const RELEASES = ["billing1@10.0.1.11", "billing2@10.0.1.12", "billing3@10.0.1.13"];
const ORDERS = { from: "shop", to: "billing", name: "orders", nodes: "billing*" };
const CREATE = { ...ORDERS, name: undefined, function: "Billing.Invoices.create/1", balance: "round_robin" };
const START_GLOBAL = "GenServer.start(Billing.Server, [], name: {:global, :ledger})";

/** Events with three nodes of the release in bench/billing, whose application takes a second to start. */
const RELEASE_EVENTS = {
  "release: rolling deploy, function calls, with `ready`": {
    routes: [{ ...CREATE, ready: "Billing.Endpoint" }],
    event: rollingDeploy,
  },
  "release: rolling deploy, function calls, without `ready`": { routes: [CREATE], event: rollingDeploy },
  "release: the preferred node is frozen for 10 s": {
    routes: [ORDERS],
    async event([first]) {
      first.child.kill("SIGSTOP");
      await sleep(10 * SECONDS);
      first.child.kill("SIGCONT");
    },
  },
  "release: the preferred node is cut off for 10 s": {
    routes: [ORDERS],
    async event() {
      const restore = cut(RELEASES[0].split("@")[1]);
      await sleep(10 * SECONDS);
      restore();
    },
  },
  "release: one of three servers is overloaded for 30 s, with `least_busy`": {
    routes: [{ ...ORDERS, balance: "least_busy" }],
    async event([first]) {
      await first.tell("GenServer.call(:orders, {:take, 200})");
      await sleep(30 * SECONDS);
      await first.tell("GenServer.call(:orders, {:take, 5}, :infinity)");
    },
  },
  "release: the server stops, and a route to another cluster takes over": {
    clusters: { billing: RELEASES.slice(0, 1), standby: RELEASES.slice(1) },
    routes: [ORDERS, { ...ORDERS, to: "standby", priority: 1 }],
    async event([first]) {
      await first.tell("Supervisor.terminate_child(Billing.Supervisor, :orders)");
      await sleep(2 * SECONDS);
      await first.tell("Supervisor.restart_child(Billing.Supervisor, :orders)");
    },
  },
  "release: a `global` server moves to another node": {
    routes: [{ ...ORDERS, name: "{:global, :ledger}", as: "orders" }],
    prepare: ([first]) =>
      first.tell(`for n <- ~w(${RELEASES.join(" ")})a, do: Node.connect(n); :global.sync(); ${START_GLOBAL}`),
    async event(nodes) {
      nodes.push(nodes.shift());
      await nodes[0].tell(
        `GenServer.stop({:global, :ledger}); :global.unregister_name(:ledger); ${START_GLOBAL}`,
      );
    },
  },
};

async function rollingDeploy(nodes) {
  for (const node of nodes) {
    await node.end("SIGTERM");
    await node.start();
    await sleep(2 * SECONDS);
  }
}

/** A program that can be stopped and started again. */
class Program {
  constructor(command, args, options = {}) {
    Object.assign(this, { command, args, options });
  }

  /**
   * @returns a promise that resolves when the program prints "ready", or undefined if its output is
   * redirected
   */
  start() {
    const child = spawn(this.command, this.args, {
      stdio: ["pipe", "pipe", "inherit"],
      ...this.options,
      env: { ...process.env, HOME: folder, ...this.options.env },
    });
    this.child = child;
    this.ended = new Promise((resolve) => child.once("exit", resolve));
    if (child.stdout === null) return undefined;
    this.lines = createInterface({ input: child.stdout });
    return this.#ready();
  }

  #ready() {
    const { lines } = this;
    return new Promise((resolve) => {
      const check = (line) => line === "ready" && resolve(void lines.off("line", check));
      lines.on("line", check);
    });
  }

  tell(line) {
    this.child.stdin.write(`${line}\n`);
    return this.#ready();
  }

  end(signal) {
    this.child.kill(signal);
    return this.ended;
  }
}

class Bridge extends Program {
  constructor(name) {
    super(process.execPath, [COMMAND, "run", "--log-format", "json", file]);
    this.log = join(disk, `${name}.log`);
  }

  start() {
    const log = openSync(this.log, "w");
    this.options = { stdio: ["ignore", log, "inherit"] };
    super.start();
  }

  async until(text) {
    for (
      const end = Date.now() + 60 * SECONDS;
      !readFileSync(this.log, "utf8").includes(text);
      await sleep(20)
    )
      if (Date.now() > end)
        throw new Error(`The bridge did not log "${text}". Its log:\n${readFileSync(this.log, "utf8")}`);
  }
}

/** A node of the release. `executed` gets the number of every request that it runs. */
class Release extends Program {
  constructor(node, executed) {
    const env = { RELEASE_NODE: node, RELEASE_DISTRIBUTION: "name", RELEASE_COOKIE: "biscuit" };
    super(join(folder, "release/bin/billing"), ["start"], { env });
    this.executed = executed;
  }

  start() {
    const ready = super.start();
    this.lines.on("line", (line) => line.startsWith("ran ") && this.executed.push(line));
    return ready;
  }
}

const beam = (name, code) =>
  new Program("erl", ["-noshell", "-name", name, "-setcookie", "biscuit", "-eval", code]);

/** A BEAM that makes 100 calls a second, and the results of those calls. */
class Calls {
  #calls = [];
  #program;

  constructor(call) {
    this.#program = beam(`shop1@${SHOP}`, caller(call));
  }

  stop() {
    return this.#program.end("SIGKILL");
  }

  async start() {
    await this.#program.start();
    this.#program.lines.on("line", (line) => {
      // Lines that do not match come from the logger.
      const [, result, from, to] = /^(\w+) (\d+) (\d+)$/.exec(line) ?? [];
      if (result !== undefined) this.#calls.push({ result, from: Number(from), to: Number(to) });
    });
  }

  /** Waits until all calls of the last second were answered, and then until earlier ones have timed out. */
  async steady() {
    for (const end = Date.now() + 120 * SECONDS; ; await sleep(50)) {
      const last = this.#calls.filter(({ to }) => to > Date.now() - SECONDS);
      if (last.length > 50 && last.every(({ result }) => result === "ok")) break;
      if (Date.now() > end)
        throw new Error(`Calls still fail after two minutes: ${JSON.stringify(last.slice(-3))}`);
    }
    await sleep(TIMEOUT_MS);
  }

  /** Summarizes the calls that have ended since `start`. */
  since(start) {
    const calls = this.#calls.filter(({ to }) => to >= start);
    const failed = calls.filter(({ result }) => result !== "ok").sort((one, other) => one.from - other.from);
    const answered = calls.filter(({ result }) => result === "ok");
    return {
      failed: failed.length,
      reasons: failed.map(({ result }) => result),
      seconds: failed.length === 0 ? 0 : (failed.at(-1).from - failed[0].from) / SECONDS,
      slowest: Math.max(...answered.map(({ from, to }) => to - from)) / SECONDS,
    };
  }
}

const cluster = (node, ...hosts) => ({ node, cookie: "biscuit", discovery: { hosts } });
const write = (more) => writeFileSync(file, acceptingRisks(configuration(more)), { mode: 0o600 });

function configuration(more) {
  const nodes = Object.keys(HOSTS).map((host) => `${host.split(".")[0]}@${host}`);
  return {
    clusters: {
      shop: cluster(`to_billing@${BRIDGE}`, `shop1@${SHOP}`),
      billing: cluster(`to_shop@${BRIDGE}`, ...nodes),
    },
    routes: [{ from: "shop", to: "billing", name: "orders", nodes }],
    ...more,
  };
}

function run(command, ...args) {
  const { status, stderr } = spawnSync(command, args, { encoding: "utf8" });
  if (status !== 0) throw new Error(`${command} ${args.join(" ")}: ${stderr}`);
}

/** Packets from and to an address are dropped until the returned function is called. */
function cut(address) {
  run(
    "nft",
    `add table ip cut; add chain ip cut both { type filter hook input priority 0; };
    add rule ip cut both ip daddr ${address} drop; add rule ip cut both ip saddr ${address} drop`,
  );
  return () => run("nft", "delete table ip cut");
}

async function measure() {
  run("ip", "link", "set", "lo", "up");
  for (const address of [BRIDGE, SHOP, ...RELEASES.map((node) => node.split("@")[1])])
    run("ip", "address", "add", `${address}/32`, "dev", "lo");
  mkdirSync(disk);
  run("mount", "-t", "tmpfs", "-o", "size=16M", "tmpfs", disk);
  writeFileSync(join(folder, "resolv.conf"), "nameserver 127.0.0.1\n");
  run("mount", "--bind", join(folder, "resolv.conf"), "/etc/resolv.conf");
  run("epmd", "-daemon");
  const names = new NameServer("127.0.0.1", HOSTS);
  await names.start();
  const rows = [...(await plainRows(names)), ...(await releaseRows())];
  if (rows.length === 0) throw new Error(`No row's title contains "${values.only}".`);
  const head = ["event", "failed calls", "callers get", "duration, s", "slowest answer, s"];
  return `${table(head, rows)}\n\n${method(values.rounds)}`;
}

const selected = (events) => Object.entries(events).filter(([title]) => title.includes(values.only));

async function plainRows(names) {
  if (selected(EVENTS).length === 0) return [];
  const [service, other] = Object.keys(HOSTS).map((host) => beam(`${host.split(".")[0]}@${host}`, SERVICE));
  await Promise.all([service.start(), other.start()]);
  const calls = new Calls(SERVER_CALL);
  await calls.start();

  const bridge = new Bridge("one");
  write({ state_file: join(disk, "state") });
  bridge.start();
  await bridge.until("isthmus started");
  const rows = [];
  for (const [title, event] of selected(EVENTS))
    rows.push(await row(title, calls, () => event({ service, other, bridge, names, cut })));
  await Promise.all([calls.stop(), ...[service, other, bridge].map((program) => program.end("SIGKILL"))]);
  return rows;
}

async function releaseRows() {
  if (selected(RELEASE_EVENTS).length === 0) return [];
  const project = join(folder, "billing");
  cpSync(new URL("billing", import.meta.url), project, { recursive: true });
  run(
    "env",
    "-C",
    project,
    `HOME=${folder}`,
    "MIX_ENV=prod",
    "mix",
    "release",
    "--path",
    join(folder, "release"),
  );
  const rows = [];
  for (const [title, { clusters = { billing: RELEASES }, routes, prepare, event }] of selected(
    RELEASE_EVENTS,
  )) {
    const executed = [];
    const nodes = RELEASES.map((node) => new Release(node, executed));
    await Promise.all(nodes.map((node) => node.start()));
    await prepare?.(nodes);
    const targets = Object.entries(clusters).map(([id, hosts]) => [
      id,
      cluster(`to_shop_${id}@${BRIDGE}`, ...hosts),
    ]);
    write({ clusters: { shop: configuration().clusters.shop, ...Object.fromEntries(targets) }, routes });
    const bridge = new Bridge("one");
    bridge.start();
    await bridge.until("isthmus started");
    const calls = new Calls(routes[0].function === undefined ? SERVER_CALL : FUNCTION_CALL);
    await calls.start();
    rows.push(await row(title, calls, () => event(nodes)));
    await Promise.all([calls.stop(), ...[bridge, ...nodes].map((program) => program.end("SIGKILL"))]);
    const twice = executed.length - new Set(executed).size;
    if (twice > 0) throw new Error(`${title}: ${twice} calls were executed twice`);
  }
  return rows;
}

async function row(title, calls, event) {
  const rounds = [];
  for (let round = 0; round < Number(values.rounds); round++) {
    await calls.steady();
    const start = Date.now();
    await event();
    await calls.steady();
    rounds.push(calls.since(start));
  }
  console.error(title, JSON.stringify(rounds.map(({ reasons, ...all }) => all)));
  return [title, ...rowOf(rounds)];
}

function rowOf(rounds) {
  const of = (name) => rounds.map((round) => round[name]);
  const reasons = [...new Set(of("reasons").flat())].map((reason) => `\`${reason}\``);
  if (reasons.length === 0) return ["none", "", "", spread(of("slowest"))];
  // Show the counts as whole numbers.
  const failed = spread(of("failed")).replaceAll(/\.\d+/g, "");
  return [failed, reasons.join(", "), spread(of("seconds")), spread(of("slowest"))];
}

try {
  const text = await measure();
  console.log(text);
  if (values.only === "") writeTable(PAGE, "<!-- bench/what-happens-when.mjs -->", text);
} catch (error) {
  console.error(error);
  process.exitCode = 1;
} finally {
  run("umount", "--lazy", disk);
  rmSync(folder, { recursive: true, force: true });
  // this is the first process of its namespace, so its exit ends everything that it started
  process.exit();
}
