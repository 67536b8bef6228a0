// Two clusters with different cookies, each with its own epmd, linked by `isthmus run isthmus.yaml`.
//   node demo.mjs          repeats its checks every five seconds until Ctrl-C
//   node demo.mjs --once   runs its checks once, and exits with status 1 if any fails
// The nodes are BEAM nodes if `erl` is in the PATH. Otherwise Node.js nodes stand in for them.
import { spawn, spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { on } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";

const here = fileURLToPath(new URL(".", import.meta.url));
const once = process.argv.includes("--once");
const isWindows = process.platform === "win32";
const colour = process.stdout.isTTY && !process.env.NO_COLOR;
const paint = (code, text) => (colour ? `\u001b[${code}m${text}\u001b[0m` : text);
const work = mkdtempSync(join(tmpdir(), "isthmus-demo-"));
const children = [];
let failures = 0;

// `expected` is the node's answer as an Erlang term, in which `$N` stands for the order number.
const ROUND = [
  {
    about: "the shop pings billing directly, but the clusters are not connected",
    command: "ping_direct",
    expected: "pang",
  },
  {
    about: "the shop calls the exported function billing_api:charge(1200)",
    command: "function",
    expected: "{charged,1200,'billing@127.0.0.1'}",
  },
  {
    about: 'the shop calls the exported server orders with {place, <<"book">>, 2}',
    command: "server",
    expected: "{ok,$N,<<\"book\">>,2,'billing@127.0.0.1'}",
  },
  {
    about: 'the shop calls os:cmd("id"), and is denied because no route exports it',
    command: "denied",
    expected: "{error,undef}",
  },
  {
    about:
      "billing_api:charge(-5) fails: billing has logged the details above, and the shop gets only the kind",
    command: "failure",
    expected: "{error,bad_amount}",
    billingLogs: "{bad_amount,-5}",
  },
  {
    about: "nodes() and nodes(hidden) of the shop",
    command: "nodes",
    expected: "{[],['to_billing@127.0.0.1']}",
  },
  {
    about: "nodes() and nodes(hidden) of billing",
    side: "billing",
    command: "nodes",
    expected: "{[],['to_shop@127.0.0.1']}",
  },
];

main().then(
  () => finish(failures === 0 ? 0 : 1),
  (error) => {
    console.error(`demo: ${error.message}`);
    finish(1);
  },
);

async function main() {
  // npm forwards Ctrl-C, so it may arrive twice
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => finish(failures === 0 ? 0 : 1));
  const release = askErl("erlang:system_info(otp_release)");
  heading(
    release === undefined
      ? "no `erl` found: the clusters are nodes of @isthmus/core, with its embedded epmd"
      : `the clusters are real BEAM nodes (OTP ${release}), each with its own epmd`,
  );

  const [shopPort, billingPort] = [await freePort(), await freePort()];
  const environment = {
    ...process.env,
    SHOP_COOKIE: randomBytes(12).toString("hex"),
    BILLING_COOKIE: randomBytes(12).toString("hex"),
    SHOP_EPMD_PORT: String(shopPort),
    BILLING_EPMD_PORT: String(billingPort),
  };
  const start = release === undefined ? startOwnNode : startBeam;
  if (release !== undefined) {
    const sources = ["demo.erl", "billing_api.erl", "../../beam/src/isthmus_pool.erl"];
    const compiled = spawnSync("erlc", ["-o", work, ...sources], { cwd: here, encoding: "utf8" });
    if (compiled.status !== 0)
      throw new Error(`the Erlang modules do not compile: ${compiled.stdout}${compiled.stderr}`);
  }
  const nodes = {
    shop: await start("shop", "shop@127.0.0.1", environment.SHOP_COOKIE, shopPort),
    billing: await start("billing", "billing@127.0.0.1", environment.BILLING_COOKIE, billingPort),
  };
  say("ok", "shop@127.0.0.1 and billing@127.0.0.1 run, with different cookies");

  heading("isthmus run examples/two-clusters/isthmus.yaml");
  const bridge = startBridge(environment);
  await bridge.connected(["shop@127.0.0.1", "billing@127.0.0.1"]);
  await nodes.shop.ask("await");

  for (let round = 1; ; round++) {
    heading(once ? "what the two clusters see" : `round ${round}`);
    for (const { about, side = "shop", command, expected, billingLogs } of ROUND) {
      const wanted = expected.replace("$N", String(round));
      const report = billingLogs && nodes.billing.prints(billingLogs);
      const [got] = await Promise.all([nodes[side].ask(command), report]);
      if (got !== wanted) failures++;
      say(
        got === wanted ? "ok" : "WRONG",
        `${about}\n          -> ${got}${got === wanted ? "" : `   (expected ${wanted})`}`,
      );
    }
    if (once) break;
    heading("again in five seconds; press Ctrl-C to stop");
    await new Promise((resolve) => setTimeout(resolve, 5000));
  }
  // Windows has no SIGTERM, and would kill the bridge outright.
  if (isWindows) return;
  heading("SIGTERM to the bridge: it drains, deregisters and exits");
  const status = await bridge.stop();
  if (status !== 0) failures++;
  say(status === 0 ? "ok" : "WRONG", `the bridge exited with status ${status}`);
}

/** Returns the string that an Erlang expression gives, or undefined if there is no working `erl`. */
function askErl(expression) {
  const print = `io:setopts([{encoding,unicode}]),io:put_chars(${expression}),halt().`;
  const { status, stdout } = spawnSync("erl", ["-noshell", "-eval", print], { encoding: "utf8" });
  return status === 0 ? stdout : undefined;
}

/** On Windows, epmd is not in the folder that has erl.exe, and so it is usually not in PATH. */
function epmdProgram() {
  return isWindows ? join(askErl("hd(hd(element(2,init:get_argument(bindir))))"), "epmd.exe") : "epmd";
}

async function startBeam(role, name, cookie, epmdPort) {
  const env = { ...process.env, ERL_EPMD_PORT: String(epmdPort), DEMO_ROLE: role };
  track(spawn(epmdProgram(), ["-address", "127.0.0.1", "-port", String(epmdPort)], { stdio: "ignore", env }));
  await listening(epmdPort);
  // +Bi stops Ctrl-C from opening the BEAM's break menu.
  const args = ["+Bi", "-noshell", "-name", name, "-setcookie", cookie, "-start_epmd", "false"];
  args.push("-kernel", "inet_dist_use_interface", "{127,0,0,1}", "-pa", work, "-s", "demo", "start");
  return conversation(spawn("erl", args, { env, stdio: ["pipe", "pipe", "inherit"] }), name);
}

function startOwnNode(role, name, cookie, epmdPort) {
  const env = {
    ...process.env,
    DEMO_ROLE: role,
    DEMO_NODE: name,
    DEMO_COOKIE: cookie,
    ERL_EPMD_PORT: String(epmdPort),
  };
  return conversation(
    spawn(process.execPath, [join(here, "own-node.mjs")], { env, stdio: ["pipe", "pipe", "inherit"] }),
    name,
  );
}

/** Sends commands to a node, and reads lines `Command<TAB>Answer`. Its other lines are its log. */
async function conversation(child, name) {
  track(child);
  const lines = createInterface({ input: child.stdout });
  lines.on("line", (line) => {
    if (line !== "" && !/^\w+\t/.test(line)) console.log(paint(2, `     ${name}: ${line}`));
  });

  /** Waits for the next line that contains `text`. */
  async function prints(text) {
    const signal = AbortSignal.timeout(20_000);
    try {
      for await (const [line] of on(lines, "line", { signal, close: ["close"] })) {
        if (line.includes(text)) return line;
      }
    } catch {
      throw new Error(`${name} did not print "${text.trim()}" within 20 seconds`);
    }
    throw new Error(`${name} has stopped`);
  }

  async function ask(command) {
    const answer = prints(`${command}\t`);
    child.stdin.write(`${command}\n`);
    return (await answer).split("\t")[1];
  }

  await prints("ready\t");
  return { ask, prints };
}

function startBridge(env) {
  const cli = fileURLToPath(new URL("../../packages/isthmus/bin/isthmus.js", import.meta.url));
  const child = track(
    spawn(process.execPath, [cli, "run", join(here, "isthmus.yaml"), "--log-format", "json"], {
      env,
      stdio: ["ignore", "pipe", "pipe"],
    }),
  );
  const seen = new Set();
  const wakes = new Set();
  const line = (text) => {
    const entry = parse(text);
    if (entry === undefined) return console.log(paint(2, `     ${text}`));
    const { msg, level, time, pid, hostname, ...fields } = entry;
    console.log(
      paint(
        2,
        `     isthmus: ${msg} ${Object.entries(fields)
          .map(([key, value]) => `${key}=${value}`)
          .join(" ")}`,
      ),
    );
    if (msg === "node connected") seen.add(fields.node);
    for (const wake of wakes) wake();
  };
  for (const stream of [child.stdout, child.stderr]) createInterface({ input: stream }).on("line", line);
  const ended = new Promise((resolve) => child.once("exit", (status, signal) => resolve(status ?? signal)));
  return {
    connected: (names) =>
      new Promise((resolve, reject) => {
        const timer = setTimeout(
          () => reject(new Error(`the bridge did not connect to ${names.join(" and ")} within 20 seconds`)),
          20_000,
        );
        ended.then((status) => reject(new Error(`the bridge ended with status ${status}`)));
        const wake = () => {
          if (!names.every((name) => seen.has(name))) return;
          clearTimeout(timer);
          wakes.delete(wake);
          resolve();
        };
        wakes.add(wake);
        wake();
      }),
    stop() {
      child.kill("SIGTERM");
      return ended;
    },
  };
}

function parse(text) {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

function track(child) {
  children.push(child);
  return child;
}

function finish(status) {
  for (const child of children) child.kill("SIGKILL");
  rmSync(work, { recursive: true, force: true });
  process.exit(status);
}

function freePort() {
  return new Promise((resolve, reject) => {
    const server = createServer().once("error", reject);
    server.listen(0, "127.0.0.1", () => {
      const { port } = server.address();
      server.close(() => resolve(port));
    });
  });
}

async function listening(port) {
  for (let attempt = 0; attempt < 100; attempt++) {
    const up = await new Promise((resolve) => {
      const socket = connect(port, "127.0.0.1", () => resolve(true)).on("error", () => resolve(false));
      socket.on("connect", () => socket.destroy());
    });
    if (up) return;
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  throw new Error(`epmd did not start on port ${port}`);
}

function heading(text) {
  console.log(`\n${paint(1, `== ${text}`)}`);
}

function say(mark, text) {
  console.log(`  ${mark === "ok" ? paint(32, "ok") : paint(31, mark)}  ${text}`);
}
