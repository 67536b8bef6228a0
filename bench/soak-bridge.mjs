// Runs `isthmus run` for soak.mjs. When run as root, the bridge gets a small disk for its log and its own DNS
// server.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { acceptingRisks } from "./accepted-risks.mjs";
import { freePort, stopped } from "./soak-node.mjs";

const COMMAND = fileURLToPath(new URL("../packages/isthmus/bin/isthmus.js", import.meta.url));
const PROBE = fileURLToPath(new URL("soak-probe.mjs", import.meta.url));
const DISK_MIB = 64;

/** Only root can create the mounts for the bridge's own disk and DNS server. */
export const isRoot = process.getuid() === 0;

export class SoakBridge {
  constructor(configuration, folder, nameServer) {
    Object.assign(this, { configuration, folder, nameServer });
    this.file = join(folder, "isthmus.yaml");
    this.log = join(folder, "disk", "log");
  }

  async start() {
    for (const name of ["disk", "state"]) mkdirSync(join(this.folder, name), { recursive: true });
    this.port = await freePort();
    this.write({});
    const node = [process.execPath, "--expose-gc", "--import", PROBE, COMMAND, "run", "--log-format", "json"];
    const resolv = join(this.folder, "resolv.conf");
    writeFileSync(resolv, `nameserver ${this.nameServer?.address}\noptions timeout:2 attempts:2\n`);
    const mounts = `mount -t tmpfs -o size=${DISK_MIB}M tmpfs "$0/disk" && mount --bind "$0/resolv.conf" /etc/resolv.conf &&`;
    const script = `${isRoot ? mounts : ""} exec "$@" >>"$0/disk/log"`;
    const command = ["sh", "-c", script, this.folder, ...node, this.file];
    const [program, ...args] = isRoot ? ["unshare", "--mount", ...command] : command;
    this.child = spawn(program, args, { stdio: ["ignore", "inherit", "inherit", "ipc"] });
    await this.logged("isthmus started");
  }

  /** Writes the configuration with these changes. */
  write(changes) {
    const admin = { listen: { host: "127.0.0.1", port: this.port } };
    const all = { ...this.configuration, admin, state_file: join(this.folder, "state", "state"), ...changes };
    writeFileSync(this.file, acceptingRisks(all), { mode: 0o600 });
  }

  /** Translates a path into the bridge's mount namespace. */
  seen(path) {
    return isRoot ? join(`/proc/${this.child.pid}/root`, path) : path;
  }

  lines() {
    return readFileSync(this.seen(this.log), "utf8").split("\n");
  }

  async logged(text, from = 0) {
    for (const limit = Date.now() + 120_000; ; await sleep(100)) {
      if (this.child.exitCode !== null)
        throw new Error(`The bridge exited with status ${this.child.exitCode}`);
      const found = tried(() =>
        this.lines()
          .slice(from)
          .some((line) => line.includes(text)),
      );
      if (found) return;
      if (Date.now() > limit) throw new Error(`The bridge did not log "${text}" within two minutes.`);
    }
  }

  /**
   * Returns the bridge's resource usage and status. With `collect`, the heap is measured after a garbage
   * collection.
   */
  async sample(collect) {
    this.child.send({ collect });
    const [{ heap }] = await once(this.child, "message");
    const proc = `/proc/${this.child.pid}`;
    const [, rss] = /^VmRSS:\s+(\d+) kB$/m.exec(readFileSync(`${proc}/status`, "utf8"));
    const [user, system] = readFileSync(`${proc}/stat`, "utf8").split(") ")[1].split(" ").slice(11, 13);
    const { bridge, problems } = await (await fetch(`http://127.0.0.1:${this.port}/status`)).json();
    const sum = (name) => bridge.clusters.reduce((total, cluster) => total + cluster[name], 0);
    return {
      heap,
      rss: Number(rss) * 1024,
      files: readdirSync(`${proc}/fd`).length,
      // a tick is 10 ms
      cpuMs: (Number(user) + Number(system)) * 10,
      log: statSync(this.seen(this.log)).size,
      identities: sum("identities"),
      forwarded: sum("forwarded"),
      relations: bridge.relations,
      problems,
    };
  }

  /** Fills the log's disk until the returned function is called. */
  fillDisk() {
    const filler = this.seen(join(this.folder, "disk", "filler"));
    tried(() => writeFileSync(filler, Buffer.alloc((DISK_MIB + 1) * 2 ** 20)));
    return () => rmSync(filler);
  }

  /** Moves the state file's folder away until the returned function is called. */
  hideState() {
    const state = join(this.folder, "state");
    renameSync(state, `${state}-away`);
    return () => {
      rmSync(state, { recursive: true, force: true });
      renameSync(`${state}-away`, state);
    };
  }

  reload() {
    this.child.kill("SIGHUP");
  }

  stop() {
    return stopped(this.child);
  }
}

/** Returns the result of `use`, or false if it throws. */
function tried(use) {
  try {
    return use();
  } catch {
    return false;
  }
}
