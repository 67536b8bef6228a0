// Deploys the manual's pool and both kinds of two sites with its own commands, on as many machines as it asks
// for, and checks its promises: who can read a cookie, and that calls survive the loss of a machine.
import { randomBytes } from "node:crypto";
import { cpSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { fromGuide, STARTER } from "../support/guides.ts";
import type { Env } from "../support/machines.ts";
import { describeNetwork, type Network, startNetwork } from "../support/network-namespaces.ts";
import { root } from "../support/pages.ts";
import { blockWith } from "../support/path-pages.ts";
import { makeCertificates } from "../support/trunk-certificates.ts";
import { SOON } from "./path-deployment.ts";
import { SeparateMachine } from "./separate-machine.ts";

const SHOP = ["shop1", "shop2"];
const BILLING = ["billing1", "billing2"];
const POOL = ["gate1", "gate2"];
const NORTH = ["north1", "north2"];
const SOUTH = ["south1", "south2"];
const NATS = ["nats1", "nats2", "nats3"];
/** In the order of their addresses, which begin with those that Deploy gives the nodes. */
const MACHINES = [...SHOP, ...BILLING, ...POOL, ...NORTH, ...SOUTH, ...NATS, "laptop"];
const LONG = { timeout: 600_000 };

const machines = new Map<string, SeparateMachine>();
const on = (name: string): SeparateMachine => machines.get(name)!;
const addressOf = (name: string): string => `10.0.0.${11 + MACHINES.indexOf(name)}`;
let folder: string;
let network: Network;
/** What the manual's commands have exported. An operator's shell on a bridge's machine has all of it. */
const secrets: Record<string, string> = {};

async function boot(names: readonly string[]): Promise<void> {
  const hosts = Object.fromEntries(MACHINES.map((name) => [`${name}.example`, addressOf(name)]));
  for (const name of names) {
    const host = network.hosts[MACHINES.indexOf(name)]!;
    await host.plug();
    machines.set(name, await SeparateMachine.boot(name, host, folder, hosts));
  }
}

async function shutDown(names: readonly string[]): Promise<void> {
  for (const name of names) await machines.get(name)?.kill();
}

async function createSecrets(commands: string): Promise<void> {
  const output = await on("laptop").run(`${commands}\nenv`);
  for (const [, name, value] of output.matchAll(/^(SHOP_COOKIE|BILLING_COOKIE|TRUNK_SECRET)=(.*)$/gm))
    secrets[name!] = value!;
}

/** Deploy's line that starts the release of a node's machine, which knows only its own cookie. */
function inRelease(name: string, command: string): [string, Env] {
  const application = name.slice(0, -1);
  const cookie = `${application.toUpperCase()}_COOKIE`;
  const line = blockWith("deploy", "bin/billing start")
    .replace("10.0.0.13", addressOf(name))
    .replaceAll("billing", application)
    .replace("BILLING_COOKIE", cookie)
    .replace(" start", () => ` ${command}`);
  const release = `~/isthmus/examples/starter/${application}/_build/prod/rel/${application}`;
  return [`cd ${release}\n${line}`, { [cookie]: secrets[cookie]! }];
}

const inShop = (code: string): Promise<string> => on("shop1").run(...inRelease("shop1", `rpc '${code}'`));

/** Runs the manual's commands on a bridge's machine. */
async function deploy(name: string, file: string, commands: string, env: Env = {}): Promise<void> {
  await on(name).receive("isthmus.yaml", file);
  await on(name).run(`umask 022\n${commands}`, { ...secrets, ...env });
}

/** The commands of the guide for one machine of a site. */
function commandsOf(site: "north" | "south"): string {
  const own = fromGuide("sites", site === "north" ? "echo SHOP_HOSTS" : "echo BILLING_HOSTS");
  return fromGuide("sites", "useradd") + own;
}

async function allAreListed(): Promise<void> {
  const count = "IO.write(length(Isthmus.Pool.bridges({:function, Billing.Api, :charge, 1})))";
  await expect.poll(() => inShop(count), { timeout: 180_000, interval: 2000 }).toBe("4");
}

async function withSteadyCalls(work: () => Promise<unknown>): Promise<void> {
  await allAreListed();
  await inShop(`Code.require_file("${root}test/deploy/steady_calls.exs"); SteadyCalls.start()`);
  await work().finally(() => inShop("SteadyCalls.stop()"));
}

/** Waits until new calls succeed, prints how long that took, and returns how many did not. */
async function recover(): Promise<number> {
  const report = await inShop(`SteadyCalls.report(${Date.now()}, 120_000)`);
  process.stdout.write(`${expect.getState().currentTestName}: ${report}`);
  return JSON.parse(report).failed;
}

/** The names of the secrets that a user of the machine can read. */
async function secretsOn(name: string, user: "root" | "ordinary"): Promise<string[]> {
  const readable = await on(name).readableBy(user);
  return Object.keys(secrets).filter((key) => readable.includes(secrets[key]!));
}

/** The tests that every recipe must pass once it is deployed on these machines. */
function itKeepsThePromises(names: readonly string[]): void {
  beforeEach(({ onTestFailed }) =>
    onTestFailed(async () => {
      for (const name of names.filter((one) => on(one).isUp))
        process.stderr.write(`${name}\n${await on(name).run("tail -n 15 /var/lib/isthmus@*.log || true")}`);
    }),
  );
  afterAll(() => shutDown(names));

  it("carries every call with all machines up", LONG, async () => {
    for (const name of names) {
      const ask = "curl --silent 'http://127.0.0.1:{4391,4392}/readyz' || true";
      await expect.poll(async () => (await on(name).run(ask)).match(/"ready": true/g), SOON).toHaveLength(2);
    }
    await withSteadyCalls(async () => expect(await recover()).toBe(0));
  });

  it("passes the checks of Operate on each machine", LONG, async () => {
    for (const name of names)
      expect(await on(name).run(blockWith("operate", "isthmus check"))).toContain("pool.yaml is valid");
  });

  it("shows no secret to an ordinary user of a bridge's machine", async () => {
    for (const name of names) expect(await secretsOn(name, "ordinary"), name).toEqual([]);
  });
}

function itKeepsTheSitesApart(): void {
  it("gives no machine the other site's cookie", async () => {
    const cookiesOn = async (name: string): Promise<string[]> =>
      (await secretsOn(name, "root")).filter((key) => key.endsWith("_COOKIE"));
    for (const name of [...SHOP, ...NORTH]) expect(await cookiesOn(name), name).toEqual(["SHOP_COOKIE"]);
    for (const name of [...BILLING, ...SOUTH])
      expect(await cookiesOn(name), name).toEqual(["BILLING_COOKIE"]);
  });
}

/** A lost machine falls silent, and closes no connection. It comes back for the next test. */
function itSurvivesTheLossOf(name: string): void {
  it(`carries new calls after the loss of ${name}`, LONG, () =>
    withSteadyCalls(async () => {
      await on(name).host.unplug();
      await recover().finally(() => on(name).host.plug());
    }),
  );
}

/** The partners of the lost bridges keep running, and must stay out of use while they wait and afterwards. */
function itSurvivesALastingLossInTheSouth(): void {
  it("carries new calls after the loss of south1, also when north1 gives its trunks up", LONG, () =>
    withSteadyCalls(async () => {
      const losses = async (): Promise<number> =>
        (await on("north1").run("cat /var/lib/isthmus@*.log")).split('"trunk lost"').length;
      const before = await losses();
      await on("south1").host.unplug();
      await recover();

      const recovered = Date.now();
      await expect.poll(losses, { timeout: 180_000, interval: 2000 }).toBeGreaterThanOrEqual(before + 2);
      expect(await recover()).toBe(0);
      expect(await inShop(`IO.inspect(SteadyCalls.failures(${recovered}))`)).toBe("[]\n");
    }),
  );
}

/** A cluster of three with TLS, the example's permissions, and passwords of its own. Returns its CA. */
async function startNats(): Promise<string> {
  const example = readFileSync(join(root, "examples/trunk/nats.conf"), "utf8");
  const users = example
    .slice(example.indexOf("authorization"))
    .replace(/user: (\w+), password: \w+/g, (_, user) => {
      secrets[`${user}_PASSWORD`] = randomBytes(16).toString("hex");
      return `user: ${user}, password: "${secrets[`${user}_PASSWORD`]}"`;
    });
  const config = `tls { cert_file: nats.pem, key_file: nats.key, timeout: 30 }
    cluster { name: sites, port: 6222, routes: [${NATS.map((name) => `"nats://${name}.example:6222"`)}] }
    ${users}`;
  const certificates = makeCertificates(...NATS.map((name) => `${name}.example`));

  await boot(NATS);
  for (const [i, name] of NATS.entries()) {
    await on(name).receive("nats.pem", certificates[i]!.cert);
    await on(name).receive("nats.key", certificates[i]!.key);
    await on(name).receive("nats.conf", config);
    await on(name).start("exec nats-server -c nats.conf");
  }
  return certificates[0]!.ca;
}

/** A site's file, with the guide's trunk over NATS and the changes that its text asks for. */
function overNats(site: "north" | "south"): string {
  const north = fromGuide("sites", "  nats:").replace("  nats:\n", "$&    tls: { ca: nats-ca.pem }\n");
  const south = north
    .replace(/north|south/g, (name) => (name === "north" ? "south" : "north"))
    .replace(/connect: [^,]+, /, "");
  const file = fromGuide("sites", site === "north" ? "billing: { site: south }" : "shop: { site: north }");
  return file.slice(0, file.indexOf("trunk:\n")) + (site === "north" ? north : south);
}

describeNetwork("the recipes", () => {
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "isthmus-recipes-"));
    const filter = (path: string): boolean => basename(path) !== "_build";
    for (const path of ["beam", "deploy", "examples/starter"])
      cpSync(join(root, path), join(folder, "isthmus", path), { recursive: true, filter });

    network = await startNetwork({ hosts: MACHINES.length, prefix: "10.0.0" });
    await boot(["laptop", ...SHOP, ...BILLING]);
    await createSecrets(blockWith("deploy", "mix release"));
    await createSecrets(fromGuide("sites", "openssl req"));
    for (const name of [...SHOP, ...BILLING]) await on(name).start(...inRelease(name, "start"));

    // The north and the shop reach nothing in the south but the two ports that the guide names.
    const rule = `ip saddr { ${[...SHOP, ...NORTH].map(addressOf)} } tcp dport != { 24391, 24392 } drop`;
    const table = `table inet firewall { chain in { type filter hook input priority 0; ${rule}; }; }`;
    for (const name of [...BILLING, ...SOUTH]) await network.hosts[MACHINES.indexOf(name)]!.run("nft", table);
  }, LONG.timeout);
  afterAll(async () => {
    await shutDown(MACHINES);
    await network?.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  it("a release shows its cookie to an ordinary user of its machine, as SECURITY.md warns", async () => {
    await expect.poll(() => secretsOn("billing1", "ordinary"), SOON).toEqual(["BILLING_COOKIE"]);
  });

  describe("a pool", () => {
    beforeAll(async () => {
      await boot(POOL);
      const commands = blockWith("deploy", "useradd");
      await deploy("gate1", STARTER, commands);

      // The files of `isthmus init` and of several guides take their cookies from variables.
      const withVariables = STARTER.replace(
        /\{ file: (\w+)\.cookie \}/g,
        (_, id) => `\${${id.toUpperCase()}_COOKIE}`,
      );
      const addCookies = "env | grep _COOKIE= >> /etc/isthmus/environment\n";
      await deploy("gate2", withVariables, commands.replace(/^(?=systemctl)/m, addCookies));
    }, LONG.timeout);

    itKeepsThePromises(POOL);
    itSurvivesTheLossOf("gate1");
  });

  describe("two sites over WebSocket", () => {
    beforeAll(async () => {
      await boot([...NORTH, ...SOUTH]);
      const [certificate, key] = [
        await on("laptop").run("cat trunk.pem"),
        await on("laptop").run("cat trunk.key"),
      ];
      for (const name of SOUTH) {
        await on(name).receive("trunk.pem", certificate);
        await on(name).receive("trunk.key", key);
        await deploy(name, fromGuide("sites", "shop: { site: north }"), commandsOf("south"));
      }
      for (const [i, name] of NORTH.entries()) {
        await on(name).receive("trunk.pem", certificate);
        const commands = commandsOf("north").replace("south1", SOUTH[i]!);
        await deploy(name, fromGuide("sites", "billing: { site: south }"), commands);
      }
    }, LONG.timeout);

    itKeepsThePromises([...NORTH, ...SOUTH]);
    itKeepsTheSitesApart();
    itSurvivesTheLossOf("north2");
    itSurvivesALastingLossInTheSouth();
  });

  describe("two sites over NATS", () => {
    beforeAll(async () => {
      const ca = await startNats();
      await boot([...NORTH, ...SOUTH]);
      for (const [site, names] of [
        ["south", SOUTH],
        ["north", NORTH],
      ] as const) {
        for (const [i, name] of names.entries()) {
          await on(name).receive("nats-ca.pem", ca);
          const lines = fromGuide("sites", "echo MACHINE").replace("MACHINE=1", `MACHINE=${i + 1}`);
          const env = { NATS_PASSWORD: secrets[`${site}_PASSWORD`]! };
          const instead = `${lines}install -m 644 nats-ca.pem /etc/isthmus`;
          await deploy(
            name,
            overNats(site),
            commandsOf(site).replace(/.*trunk\.pem.*/, () => instead),
            env,
          );
        }
      }
    }, LONG.timeout);

    itKeepsThePromises([...NORTH, ...SOUTH]);
    itKeepsTheSitesApart();

    it("carries new calls after the busiest NATS server is killed", LONG, async () => {
      const count = "ss --no-header --tcp state established sport = :4222 | wc -l";
      const clients = await Promise.all(NATS.map(async (name) => Number(await on(name).run(count))));
      const busiest = NATS[clients.indexOf(Math.max(...clients))]!;
      await withSteadyCalls(() => on(busiest).kill().then(recover));
    });

    itSurvivesTheLossOf("north2");
    itSurvivesALastingLossInTheSouth();
  });
});
