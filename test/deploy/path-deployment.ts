// The machines of the manual's path, as network namespaces, and the steps that deploy and operate them. The
// commands come from the pages.
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { afterAll, beforeAll, beforeEach, expect } from "vitest";
import { prints } from "../support/machines.ts";
import { type Network, startNetwork } from "../support/network-namespaces.ts";
import { OwnedProcess } from "../support/owned-process.ts";
import { root } from "../support/pages.ts";
import { blockWith, type PathPage } from "../support/path-pages.ts";
import { privateSystem } from "./private-system.ts";

export const SHOPS = ["shop@10.0.0.11", "shop@10.0.0.12"] as const;
export const BILLINGS = ["billing@10.0.0.13", "billing@10.0.0.14"] as const;
export const STANDBY = "billing@10.0.0.16";
export const SOON = { timeout: 90_000, interval: 500 };

export let home: string;
export let network: Network;
/** Keeps the namespaces of the user's machine, which later runs the bridges too. */
let machine: OwnedProcess;
export const releases = new Map<string, OwnedProcess>();
export const usedBlocks = new Set<string>();
export const variables: Record<string, string> = {
  PATH: `/usr/local/bin:${process.env["PATH"]}`,
  LC_ALL: "C.UTF-8",
  ERL_FLAGS: "+S 1 +sbwt none +sbwtdcpu none +sbwtdio none",
  no_proxy: "*",
  NEW_COOKIE: "the-renewed-cookie-of-billing",
};

export const inExample = (path: string): string => join(home, "isthmus/examples/starter", path);
/** The files in this folder appear in /etc on the node's machine. */
export const etcOf = (node: string): string => join(home, "etc", node);

export function printed(page: PathPage, part: string): string {
  const block = blockWith(page, part);
  usedBlocks.add(block);
  return block;
}

export async function outputOf(starting: Promise<OwnedProcess>): Promise<string> {
  return (await starting).succeeded();
}

/** Runs commands that must succeed, in one shell on the user's machine. */
export function shell(...commands: string[]): Promise<string> {
  const script = [`cd ${inExample("")}`, ...commands].join("\n");
  const args = [`--target=${machine.pid}`, "--net", "--mount", "--uts", "bash", "-ec", script];
  return outputOf(OwnedProcess.start(script, "nsenter", args, variables));
}

/** Starts a command in a node's release, on its machine and with the variables that the page gives it. */
export function inRelease(node: string, command?: string): Promise<OwnedProcess> {
  const [application, address] = node.split("@") as [string, string];
  const start = printed("deploy", "bin/billing start")
    .replace("10.0.0.13", address)
    .replaceAll("billing", application)
    .replace("BILLING", node === STANDBY ? "STANDBY" : application.toUpperCase());
  const line = command === undefined ? start : start.replace(/bin\/.*/, () => command);

  const host = network.hosts.find((candidate) => candidate.address === address)!;
  const script = `mkdir -p ${etcOf(node)}
    mount -t overlay overlay -o lowerdir=${etcOf(node)}:/etc /etc
    cd ~/${node}
    exec env ${line}`;
  return host.start(line, "unshare", ["--mount", "bash", "-ec", script], variables);
}

export function evaluate(node: string, code: string): Promise<string> {
  return outputOf(inRelease(node, `bin/${node.split("@")[0]} rpc '${code}'`));
}

/** Stops a node, copies the latest release to its machine, and starts it. */
export async function restart(node: string): Promise<void> {
  const application = node.split("@")[0];
  await releases.get(node)?.stop();
  await shell(`rm -rf ~/${node}`, `cp -a ${application}/_build/prod/rel/${application} ~/${node}`);
  releases.set(node, await inRelease(node));
}

export const status = (): Promise<string> =>
  shell("for port in 4391 4392; do isthmus status --url http://127.0.0.1:$port || true; done");
const bridgeLogs = (): Promise<string> => shell("cat /var/lib/isthmus@*.log || true");

/** Waits until both bridges would send calls to both nodes of billing. */
export async function bothServe(): Promise<void> {
  const route = new RegExp(`route .*Billing.Api.charge/1.*: ${BILLINGS.join(", ")}\n`);
  await expect.poll(async () => (await status()).split(route), SOON).toHaveLength(3);
}

/** Rejects if the page's commands end with a failure. */
export function rollOut(file: string): Promise<string> {
  writeFileSync(inExample("isthmus.yaml"), file);
  return shell(printed("operate", "roll-out.sh"));
}

/** Makes calls for as long as `work` takes, and expects all of them to be answered. */
export async function withCalls(work: () => Promise<unknown>, caller: string = SHOPS[0]): Promise<void> {
  await evaluate(caller, `Code.require_file("${root}test/deploy/path_load.exs"); PathLoad.start()`);
  await work();
  expect(await evaluate(caller, "IO.inspect(PathLoad.stop())")).toBe('[ok: "receipt-7"]\n');
}

/** Builds and starts the four nodes, and then the two bridges. */
export async function deploy(): Promise<void> {
  const built = await shell(printed("deploy", "mix release"), "env | grep _COOKIE=");
  for (const [, name, value] of built.matchAll(/^(\w+_COOKIE)=(.*)$/gm)) variables[name!] = value!;

  // The firewalls let in only the two ports that the page names, and nothing at the bridges.
  for (const host of network.hosts) {
    const open = host === network.hosts[4] ? "" : "tcp dport { 4369, 4380 } accept;";
    const rules = `${open} iifname != lo tcp flags & (syn | ack) == syn drop;`;
    await host.run(
      "nft",
      `table inet firewall { chain in { type filter hook input priority 0; ${rules} }; }`,
    );
  }
  await Promise.all([...SHOPS, ...BILLINGS].map(restart));

  await shell(printed("deploy", "useradd"));
  await bothServe();
}

/** Sets up the machines for the tests of the current suite. */
export function useMachines(): void {
  beforeAll(async () => {
    home = mkdtempSync(join(tmpdir(), "isthmus-path-"));
    variables["HOME"] = home;
    for (const folder of ["beam", "deploy", "examples/starter"]) {
      const filter = (path: string): boolean => basename(path) !== "_build";
      cpSync(join(root, folder), join(home, "isthmus", folder), { recursive: true, filter });
    }

    network = await startNetwork({ hosts: 6, prefix: "10.0.0" });
    mkdirSync(join(home, "system"));
    const script = `${privateSystem(join(home, "system"))}
      install ${root}test/deploy/systemctl.sh /usr/local/bin/systemctl
      hostname gate
      echo 127.0.0.1 localhost gate > /etc/hosts
      echo prepared
      exec sleep infinity`;
    machine = await network.hosts[4]!.start("the machine", "unshare", [
      "--mount",
      "--uts",
      "sh",
      "-ec",
      script,
    ]);
    await prints(machine, "prepared");
  });
  beforeEach(({ onTestFailed }) =>
    onTestFailed(async () => {
      for (const [node, { output }] of releases) process.stderr.write(`${node}\n${output.slice(-600)}\n`);
      // Each attempt to reach a stopped node has a line, and those would crowd out the cause.
      const lines = (await bridgeLogs()).split("\n").filter((line) => !line.includes('"cannot connect"'));
      process.stderr.write(lines.slice(-150).join("\n"));
    }),
  );
  afterAll(async () => {
    await Promise.all([...releases.values()].map((release) => release.kill()));
    await network?.stop();
    rmSync(home, { recursive: true, force: true });
  });
}
