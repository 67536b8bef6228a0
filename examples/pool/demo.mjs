// Replaces each of three bridges in turn while a BEAM node calls through them, and counts the calls that fail.
// The exit status is 1 if any call failed.
import { spawn, spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { startEpmdServer } from "@isthmus/epmd-client";

const path = (name) => fileURLToPath(new URL(name, import.meta.url));
const work = mkdtempSync(join(tmpdir(), "isthmus-pool-"));
const children = [];
process.once("exit", () => {
  for (const child of children) child.kill("SIGKILL");
  rmSync(work, { recursive: true, force: true });
});
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(1));

const sources = [path("demo.erl"), path("../../deploy/pool/isthmus_pool.erl")];
if (spawnSync("erlc", ["-o", work, ...sources], { stdio: "inherit" }).status !== 0) {
  console.error("This example needs Erlang/OTP 25 or later. Install it, and make sure that erlc is in PATH.");
  process.exit(1);
}

const epmd = await startEpmdServer({ host: "127.0.0.1", port: 0 });
const env = {
  ...process.env,
  ERL_EPMD_PORT: String(epmd.port),
  SHOP_COOKIE: randomBytes(12).toString("hex"),
  BILLING_COOKIE: randomBytes(12).toString("hex"),
};

function start(command, args, more = {}) {
  const child = spawn(command, args, { env: { ...env, ...more }, stdio: ["ignore", "pipe", "inherit"] });
  children.push(child);
  return child;
}

function startNode(cluster, cookie) {
  const name = ["-name", `${cluster}1@127.0.0.1`, "-setcookie", cookie, "-start_epmd", "false"];
  const loopback = ["-kernel", "inet_dist_use_interface", "{127,0,0,1}"];
  return start("erl", ["+Bi", "-noinput", ...name, ...loopback, "-pa", work, "-s", "demo", cluster]);
}

function startBridge(BRIDGE) {
  const command = path("../../packages/isthmus/bin/isthmus.js");
  const bridge = start(process.execPath, [command, "run", path("isthmus.yaml"), "--log-level", "error"], {
    BRIDGE,
  });
  bridge.stdout.pipe(process.stdout, { end: false });
  return bridge;
}

let [answered, failed, listed] = [0, 0, 0];
startNode("billing", env.BILLING_COOKIE);
createInterface({ input: startNode("shop", env.SHOP_COOKIE).stdout }).on("line", (line) => {
  if (/^\d+ \d+ \d+$/.test(line)) [answered, failed, listed] = line.split(" ").map(Number);
});

/** Waits until the shop sees this many bridges, lets the calls run for a moment, and prints the counters. */
async function show(event, bridges) {
  for (const deadline = Date.now() + 60_000; listed !== bridges; await sleep(50))
    if (Date.now() > deadline) throw new Error(`The shop sees ${listed} bridges instead of ${bridges}.`);
  await sleep(500);
  console.log(`${event.padEnd(18)} ${listed} bridges, ${answered} calls answered, ${failed} failed`);
}

const old = ["old1", "old2", "old3"].map(startBridge);
await show("three bridges run", 3);
for (const [index, bridge] of old.entries()) {
  bridge.kill("SIGTERM");
  await once(bridge, "exit");
  await show(`old${index + 1} has stopped`, 2);
  startBridge(`new${index + 1}`);
  await show(`new${index + 1} has started`, 3);
}
process.exit(failed === 0 ? 0 : 1);
