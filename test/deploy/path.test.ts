// Follows the manual's path as a new user would, with the commands and files that its pages print. Each step
// builds on the one before. pods.nightly.test.ts runs the commands that need Kubernetes.
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join, relative } from "node:path";
import { afterAll, beforeAll, beforeEach, expect, it } from "vitest";
import { prints } from "../support/machines.ts";
import { describeNetwork, type Network, startNetwork } from "../support/network-namespaces.ts";
import { isNightly } from "../support/nightly.ts";
import { OwnedProcess } from "../support/owned-process.ts";
import { root } from "../support/pages.ts";
import { blocksOf, blockWith, PATH_PAGES, type PathPage } from "../support/path-pages.ts";
import { buildReleasedCommand, releasedFile } from "../support/released-command.ts";
import { privateSystem } from "./private-system.ts";

const SHOPS = ["shop@10.0.0.11", "shop@10.0.0.12"] as const;
const BILLINGS = ["billing@10.0.0.13", "billing@10.0.0.14"] as const;
const SOON = { timeout: 90_000, interval: 500 };
const POOL = readFileSync(join(root, "examples/starter/isthmus.yaml"), "utf8");
const UNIT = "deploy/systemd/isthmus@.service";

let home: string;
let network: Network;
/** Keeps the namespaces of the user's machine, which later runs the bridges too. */
let machine: OwnedProcess;
const releases = new Map<string, OwnedProcess>();
const usedBlocks = new Set<string>();
const variables: Record<string, string> = {
  PATH: `/usr/local/bin:${process.env["PATH"]}`,
  LC_ALL: "C.UTF-8",
  ERL_FLAGS: "+S 1 +sbwt none +sbwtdcpu none +sbwtdio none",
  no_proxy: "*",
  NEW_COOKIE: "the-renewed-cookie-of-billing",
};

const inExample = (path: string): string => join(home, "isthmus/examples/starter", path);

function printed(page: PathPage, part: string): string {
  const block = blockWith(page, part);
  usedBlocks.add(block);
  return block;
}

async function outputOf(starting: Promise<OwnedProcess>): Promise<string> {
  const started = await starting;
  expect((await started.exited).code, `${started.title}\n${started.output}`).toBe(0);
  return started.output;
}

/** Runs commands that must succeed, in one shell on the user's machine. */
function shell(...commands: string[]): Promise<string> {
  const script = [`cd ${inExample("")}`, ...commands].join("\n");
  const args = [`--target=${machine.pid}`, "--net", "--mount", "--uts", "bash", "-ec", script];
  return outputOf(OwnedProcess.start(script, "nsenter", args, variables));
}

/** Starts a command in a node's release, on its machine and with the variables that the page gives it. */
function inRelease(node: string, command?: string): Promise<OwnedProcess> {
  const [application, address] = node.split("@") as [string, string];
  const start = printed("deploy", "bin/billing start")
    .replace("10.0.0.13", address)
    .replaceAll("billing", application)
    .replace("BILLING", application.toUpperCase());
  const line = command === undefined ? start : start.replace(/bin\/.*/, () => command);

  const folder = inExample(`${application}/_build/prod/rel/${application}`);
  const host = network.hosts.find((candidate) => candidate.address === address)!;
  return host.start(line, "bash", ["-ec", `cd ${folder}; exec env ${line}`], variables);
}

function evaluate(node: string, code: string): Promise<string> {
  return outputOf(inRelease(node, `bin/${node.split("@")[0]} rpc '${code}'`));
}

async function restart(node: string): Promise<void> {
  await releases.get(node)?.stop();
  releases.set(node, await inRelease(node));
}

const status = (): Promise<string> =>
  shell("for port in 4391 4392; do isthmus status --url http://127.0.0.1:$port || true; done");
const bridgeLogs = (): Promise<string> => shell("cat /var/lib/isthmus@*.log || true");

/** Waits until both bridges would send calls to both nodes of billing. */
async function bothServe(): Promise<void> {
  const route = new RegExp(`route .*Billing.Api.charge/1.*: ${BILLINGS.join(", ")}\n`);
  await expect.poll(async () => (await status()).split(route), SOON).toHaveLength(3);
}

async function restartDuringCall(node: string): Promise<void> {
  await evaluate(node, `Code.require_file("${root}test/deploy/path_load.exs"); PathLoad.delay_until_stop()`);
  await restart(node);
  await bothServe();
}

/** Rejects if the page's commands end with a failure. */
function rollOut(file: string): Promise<string> {
  writeFileSync(inExample("isthmus.yaml"), file);
  return shell("set +e", printed("operate", "systemctl restart"));
}

/** Makes calls for as long as `work` takes, and expects all of them to be answered. */
async function withCalls(work: () => Promise<unknown>): Promise<void> {
  await evaluate(SHOPS[0], `Code.require_file("${root}test/deploy/path_load.exs"); PathLoad.start()`);
  await work();
  expect(await evaluate(SHOPS[0], "IO.inspect(PathLoad.stop())")).toBe('[ok: "receipt-7"]\n');
}

describeNetwork("the path", () => {
  beforeAll(async () => {
    home = mkdtempSync(join(tmpdir(), "isthmus-path-"));
    variables["HOME"] = home;
    for (const folder of ["beam", "deploy", "examples/starter"]) {
      const filter = (path: string): boolean => basename(path) !== "_build";
      cpSync(join(root, folder), join(home, "isthmus", folder), { recursive: true, filter });
    }

    network = await startNetwork({ hosts: 5, prefix: "10.0.0" });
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
      process.stderr.write((await bridgeLogs()).slice(-3000));
    }),
  );
  afterAll(async () => {
    await Promise.all([...releases.values()].map((release) => release.kill()));
    await network?.stop();
    rmSync(home, { recursive: true, force: true });
  });

  it("makes the first call", async () => {
    const steps = ["mix compile", "epmd -daemon", "IO.inspect", "&& wait"];
    const output = await shell(...steps.map((part) => printed("first-call", part)));

    expect(output).toContain(printed("first-call", "receipt-7"));
    expect(readFileSync(inExample("billing.log"), "utf8")).toContain(printed("first-call", "[info]"));
  });

  it("passes the example's tests", async () => {
    const output = await shell(printed("test", "mix test"));
    expect(output.match(/3 tests, 0 failures|3 passed/g), output).toHaveLength(2);
  });

  it("checks the file, and does not start without its variables", async () => {
    await shell(printed("test", "isthmus check"));
    await expect(shell("SHOP_HOSTS=127.0.0.1 isthmus run isthmus.yaml")).rejects.toThrow("BILLING_HOSTS");
  });

  it("deploys two releases and a pool", async () => {
    const built = await shell(printed("deploy", "mix release"), "env | grep _COOKIE=");
    for (const [, name, value] of built.matchAll(/^(\w+_COOKIE)=(.*)$/gm)) variables[name!] = value!;

    // The firewalls let in only the two ports that the page names, and nothing at the bridges.
    for (const host of network.hosts) {
      const open = host === network.hosts[4] ? "" : "tcp dport { 4369, 9100 } accept;";
      const rules = `${open} iifname != lo tcp flags & (syn | ack) == syn drop;`;
      await host.run(
        "nft",
        `table inet firewall { chain in { type filter hook input priority 0; ${rules} }; }`,
      );
    }
    await Promise.all([...SHOPS, ...BILLINGS].map(restart));

    await shell(printed("deploy", "useradd"));
    await bothServe();
    await expect.poll(() => shell(printed("deploy", "isthmus status --url")), SOON).toContain("ready");
    await expect
      .poll(() => outputOf(inRelease(SHOPS[0], printed("deploy", "bin/shop rpc"))), SOON)
      .toContain(printed("deploy", "receipt-7"));
  });

  it("writes a file for these clusters, without Agents or the pool's own scope", async () => {
    await evaluate(
      BILLINGS[0],
      `Agent.start(Map, :new, [[]], name: Billing.Cache)
      Agent.start(&Billing.Payments.limit/0, name: Billing.Limit)`,
    );
    await shell(printed("first-call", "isthmus init"));

    const proposed = readFileSync(inExample("ours.yaml"), "utf8").match(/\b(name|scope): [\w.]+/g);
    expect(proposed).toEqual(["name: Billing.Payments"]);
  });

  it("changes a cookie, and replaces the nodes and the bridges, without failing a call", {
    timeout: 360_000,
  }, async () => {
    await withCalls(async () => {
      for (const node of BILLINGS) await outputOf(inRelease(node, printed("operate", "Node.set_cookie")));
      variables["BILLING_COOKIE"] = variables["NEW_COOKIE"]!;
      await shell(printed("operate", "systemctl reload"));

      await restart(SHOPS[1]);
      for (const node of isNightly ? BILLINGS : [BILLINGS[0]]) await restartDuringCall(node);

      const admin = printed("operate", "open_admin_port");
      const output = await rollOut(POOL.replace(/^admin:.*\n/m, admin));
      expect(output.match(/"ready": true/g), output).toHaveLength(2);
    });
  });

  it("moves the pool to 0.7.0 and its files, and back, without failing a call", {
    timeout: 360_000,
  }, async () => {
    const released = relative(home, await buildReleasedCommand(home));
    const releasedPool = releasedFile("deploy/systemd/pool.yaml");
    writeFileSync(join(home, "released.service"), releasedFile(UNIT));
    await shell("cp -R ~/released /usr/local/lib", "cp /usr/local/bin/isthmus ~/today");

    await withCalls(async () => {
      await shell(
        `sed -i 's,[^ ]*/isthmus.js,/usr/local/lib/${released},' /usr/local/bin/isthmus`,
        "cp ~/released.service /etc/systemd/system/isthmus@.service",
      );
      await rollOut(releasedPool);
      const drains = "IO.inspect(length(:pg.get_members(:isthmus, {:isthmus, :drains})))";
      expect(await evaluate(BILLINGS[0], drains)).toBe("0\n");
      if (isNightly) await restartDuringCall(BILLINGS[0]);

      await shell("cp ~/today /usr/local/bin/isthmus", `cp ~/isthmus/${UNIT} /etc/systemd/system`);
      if (isNightly) await rollOut(releasedPool);
      await rollOut(POOL);
    });

    const added = "IO.inspect(Isthmus.Pool.call(Billing.Api, :limit, []))";
    await expect.poll(() => evaluate(SHOPS[1], added), SOON).toBe("100000\n");
  });

  // The page's loop waits half a minute for the held bridge.
  if (isNightly)
    it("stops a bad rollout at its first bridge, and rolls it back", async () => {
      await withCalls(async () => {
        const output = await rollOut(POOL.replace("charge/1", "chrage/1")).then(() => "no failure", String);
        expect(output).toContain(printed("operate", "chrage").trim());
        expect(output).not.toContain('"ready": true');

        expect((await rollOut(POOL)).match(/"ready": true/g)).toHaveLength(2);
      });
    });

  // test/strict/incidents.debian.test.ts has the other rows of that page.
  it("shows failed calls as the last page quotes them", async () => {
    const quoted = (part: string): string => printed("when-a-call-fails", part).trim();
    const failure = (call: string): Promise<string> =>
      evaluate(SHOPS[0], `IO.inspect(${call}, width: :infinity)`);
    const logs = (): string => Array.from(releases.values(), ({ output }) => output).join("");

    expect(await failure("Shop.Billing.charge(%Shop.Order{items: [%URI{}]})")).toContain(
      "{:not_started, :denied}",
    );
    await expect.poll(status, SOON).toContain(quoted("denies the struct"));

    expect(await failure("Shop.Billing.charge(%Shop.Order{})")).toContain("{:failed, :function_clause}");
    await expect.poll(logs, SOON).toContain(quoted("FunctionClauseError"));

    // The helper warns once a minute, and a call that came before the bridges may have used that up.
    await evaluate(SHOPS[0], "if pid = Process.whereis(:isthmus_pool_warned), do: Process.exit(pid, :kill)");
    await evaluate(
      SHOPS[0],
      "spawn(fn -> Process.group_leader(self(), Process.whereis(:user)); Isthmus.Pool.call(Billing.Api, :refund, [7]) end)",
    );
    await expect.poll(logs, SOON).toContain(quoted("No Isthmus bridge"));
  });

  it("has run every command that needs no Kubernetes", () => {
    const commands = PATH_PAGES.flatMap((page) => blocksOf(page, "sh"));
    expect(commands.filter((block) => !usedBlocks.has(block) && !/\b(kubectl|helm) /.test(block))).toEqual(
      [],
    );
  });
});
