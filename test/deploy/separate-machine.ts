// A machine with its own network, processes, host name and files, so that a test can ask what its users see.
import { execFile } from "node:child_process";
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { type Env, prints } from "../support/machines.ts";
import type { NetworkHost } from "../support/network-namespaces.ts";
import { OwnedProcess } from "../support/owned-process.ts";
import { root } from "../support/pages.ts";
import { outputOf, variables } from "./path-deployment.ts";
import { privateSystem } from "./private-system.ts";

const AS_USER = { root: "", ordinary: "setpriv --reuid=61002 --regid=61002 --clear-groups" };

export class SeparateMachine {
  readonly name: string;
  readonly host: NetworkHost;
  /** All of the machine's processes end with this one. */
  readonly #init: OwnedProcess;
  /** Inside the machine, this folder has all files that were written there, including root's home. */
  readonly #disk: string;

  /**
   * @param folder has the clone as `isthmus`, which appears in root's home
   * @param names the addresses of host names, for /etc/hosts
   */
  static async boot(name: string, host: NetworkHost, folder: string, names: Env): Promise<SeparateMachine> {
    const disk = mkdtempSync(join(folder, `${name}-`));
    const hosts = Object.entries(names).map(([known, address]) => `${address} ${known}\\n`);
    // The shell stays the first process, because it collects the orphans that have exited.
    const script = `${privateSystem(disk)}
      install ${root}test/deploy/systemctl.sh /usr/local/bin/systemctl
      hostname ${name}
      printf '127.0.0.1 localhost ${name}\\n${hosts.join("")}' > /etc/hosts
      mkdir -m 700 ${disk}/home
      ln -s ${folder}/isthmus ${disk}/home/isthmus
      echo booted
      sleep infinity & wait`;
    const namespaces = ["--mount", "--uts", "--pid", "--fork", "--mount-proc", "--kill-child"];
    const init = await host.start(name, "unshare", [...namespaces, "bash", "-ec", script]);
    await prints(init, "booted");
    return new SeparateMachine(name, host, init, disk);
  }

  private constructor(name: string, host: NetworkHost, init: OwnedProcess, disk: string) {
    this.name = name;
    this.host = host;
    this.#init = init;
    this.#disk = disk;
  }

  get isUp(): boolean {
    return this.#init.running;
  }

  /** Starts commands as root, in root's home. */
  start(commands: string, env: Env = {}): Promise<OwnedProcess> {
    const all = { ...variables, HOME: `${this.#disk}/home`, ...env };
    return OwnedProcess.start(`${this.name}: ${commands}`, "nsenter", this.#entering(`cd\n${commands}`), all);
  }

  /** Runs commands that must succeed, and returns their output. */
  run(commands: string, env: Env = {}): Promise<string> {
    return outputOf(this.start(commands, env));
  }

  /** Copies a file into root's home, where only root can read it. */
  async receive(name: string, text: string): Promise<void> {
    await this.run(`umask 077; printf %s "$TEXT" > ${name}`, { TEXT: text });
  }

  /**
   * All that a user can read in the processes' arguments and variables, in the files that were written on
   * this machine, and on the bridges' admin ports.
   */
  async readableBy(user: keyof typeof AS_USER): Promise<string> {
    const script = `files=$(find ${this.#disk} -type f | sed -E 's,^${this.#disk}(/etc|/usr/local|/var/lib)/new,\\1,')
      ${AS_USER[user]} cat $files /proc/[0-9]*/cmdline /proc/[0-9]*/environ || true
      curl --silent 'http://127.0.0.1:{4391,4392}/{status,metrics}' || true`;
    const options = { env: { PATH: process.env["PATH"] }, maxBuffer: 1 << 28 };
    return (await promisify(execFile)("nsenter", this.#entering(script), options)).stdout;
  }

  /** Kills all processes. Their peers see the connections close, unless the host was unplugged before. */
  async kill(): Promise<void> {
    await this.#init.kill();
  }

  #entering(script: string): string[] {
    const { pid } = this.#init;
    const processes = `--pid=/proc/${pid}/ns/pid_for_children`;
    return [`--target=${pid}`, "--net", "--mount", "--uts", processes, "bash", "-ec", script];
  }
}
