// Grows the path's deployment by one guide after the other, with the lines and in the order that the pages
// give. Every file passes `check --strict`, each feature works, and no call fails.
// With the real phoenix_pubsub in ERL_LIBS, the releases use that instead of the stand-in.
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { fromGuide, STARTER, withAddition } from "../support/guides.ts";
import { prints } from "../support/machines.ts";
import { describeNetwork } from "../support/network-namespaces.ts";
import { root } from "../support/pages.ts";
import { writeClientLoad } from "./client-load.ts";
import {
  BILLINGS,
  bothServe,
  deploy,
  etcOf,
  evaluate,
  home,
  inExample,
  network,
  printed,
  releases,
  restart,
  rollOut,
  SHOPS,
  SOON,
  STANDBY,
  shell,
  useMachines,
  variables,
  withCalls,
} from "./path-deployment.ts";

const LONG = { timeout: 900_000 };
let file = STARTER;

function edit(path: string, after: string, added: string): void {
  const text = readFileSync(inExample(path), "utf8");
  expect(text).toContain(after);
  writeFileSync(inExample(path), text.replace(after, after + added));
}

const build = (application: string): Promise<string> =>
  shell(`cd ${application}`, "MIX_ENV=prod mix release --overwrite");
const statusOf = (port: number): Promise<string> =>
  shell(`isthmus status --url http://127.0.0.1:${port} || true`);
const readiness = (port: number): Promise<string> => shell(`curl --silent http://127.0.0.1:${port}/readyz`);
const isReady = (port: number) => expect.poll(() => readiness(port), SOON).toContain('"ready": true');
const paymentsOn = (node: string): number => releases.get(node)!.output.split("charging").length - 1;

async function check(): Promise<void> {
  const output = await shell(printed("operate", "isthmus check"));
  expect(output).toContain("pool.yaml is valid");
  expect(output).not.toContain("notes");
}

async function change(changed: string): Promise<void> {
  file = changed;
  await rollOut(file);
  await check();
}

/** Replaces a node of the shop while the other one calls. Its first call after the boot must succeed. */
async function replaceShop(node: string): Promise<void> {
  const applications = "IO.inspect(Application.started_applications())";
  await withCalls(
    async () => {
      await restart(node);
      await expect.poll(() => evaluate(node, applications), SOON).toContain(":shop");
      expect(await evaluate(node, "IO.inspect(Shop.checkout(%Shop.Order{id: 7, cents: 1200}))")).toContain(
        "receipt-7",
      );
    },
    SHOPS.find((other) => other !== node),
  );
}

const fromTlsGuide = (application: string, part: string): string =>
  fromGuide("tls", part).replaceAll("billing", application);

/** Certifies a node's host with the guide's function, and gives the machine its files. */
async function giveCertificate(node: string): Promise<void> {
  const [application, host] = node.split("@") as [string, string];
  const commands = fromTlsGuide(application, "openssl").replace(/^(openssl|certify \w+-bridge).*\n/gm, "");
  await shell(commands.replace("10.0.0.13 10.0.0.14", host));

  const folder = join(etcOf(node), application);
  cpSync(inExample(`${application}-ca.pem`), join(folder, "ca.pem"));
  for (const ending of ["pem", "key"]) cpSync(inExample(`${host}.${ending}`), join(folder, `node.${ending}`));
  writeFileSync(join(folder, "dist.conf"), fromTlsGuide(application, "certfile"));
}

/** Follows the TLS guide up to and including its first step, which leaves the first bridge held. */
async function beginTls(application: string, nodes: readonly string[]): Promise<void> {
  await shell(fromTlsGuide(application, "openssl"));
  for (const node of nodes) await giveCertificate(node);
  edit(`${application}/mix.exs`, "extra_applications: [", `${fromGuide("tls", ":ssl")}, `);
  writeFileSync(inExample(`${application}/rel/env.sh.eex`), fromTlsGuide(application, "inet_tls"));
  await build(application);

  file = withAddition(file, fromTlsGuide(application, "clusters:"));
  writeFileSync(inExample("isthmus.yaml"), file);
  await shell(fromTlsGuide(application, "install -o"), fromGuide("tls", "restart isthmus@4391"));
  await expect
    .poll(() => shell("curl --silent http://127.0.0.1:4391/metrics"), SOON)
    .toMatch(/^isthmus_pool_held\S* 1$/m);
}

async function expectTls(nodes: readonly string[]): Promise<void> {
  const code =
    "for {node, info} <- elem(:net_kernel.nodes_info(), 1), do: IO.inspect({node, elem(info[:address], 3)})";
  for (const node of nodes)
    await expect
      .poll(async () => (await evaluate(node, code)).match(/isthmus_.*:tls/g), SOON)
      .toHaveLength(2);
  await check();
}

describeNetwork("a growing deployment", () => {
  useMachines();

  it("starts as the path's", LONG, async () => {
    // A node loads much code for its first TLS connection, which on a busy machine outlasts OTP's seven
    // seconds.
    variables["ERL_FLAGS"] += " -kernel net_setuptime 60";
    await deploy();
    for (const port of [4391, 4392]) await isReady(port);
    await check();
  });

  it("turns on TLS in the cluster that serves", LONG, async () => {
    await withCalls(async () => {
      await beginTls("billing", BILLINGS);
      await restart(BILLINGS[0]);
      await expect.poll(() => statusOf(4391), SOON).toMatch(new RegExp(`route .*charge/1.*: ${BILLINGS[0]}`));
      await isReady(4391);
      await shell(fromGuide("tls", "restart isthmus@4392"));
      await restart(BILLINGS[1]);
      await bothServe();
    });
    await expectTls(BILLINGS);
  });

  it("turns on TLS in the cluster that calls", LONG, async () => {
    await withCalls(() => beginTls("shop", SHOPS));
    for (const node of SHOPS) await replaceShop(node);
    await withCalls(async () => {
      await shell(fromGuide("tls", "restart isthmus@4392"));
      await isReady(4392);
    });
    await expectTls(SHOPS);
  });

  it("adds a PubSub", LONG, async () => {
    variables["ERL_LIBS"] = process.env["ERL_LIBS"] ?? "";
    const isReal = (await shell("elixir -e 'IO.write(Code.ensure_loaded?(Phoenix.PubSub))'")) === "true";
    for (const name of ["shop", "billing"]) {
      if (isReal) edit(`${name}/mix.exs`, "extra_applications: [", ":phoenix_pubsub, ");
      else cpSync(join(root, "test/groups/elixir/pubsub.exs"), inExample(`${name}/lib/pubsub.ex`));
      edit(
        `${name}/lib/${name}/application.ex`,
        "children = [",
        `${fromGuide("pubsub", "name: Shop.PubSub")},`,
      );
      await build(name);
    }
    for (const node of SHOPS) await replaceShop(node);
    await withCalls(async () => {
      for (const node of BILLINGS) {
        await restart(node);
        await bothServe();
      }
      await change(withAddition(file, fromGuide("pubsub", "phoenix_pubsub:")));
    });

    const [subscribe, broadcast] = fromGuide("pubsub", "PubSub.subscribe").split("\n");
    const subscriber = `spawn(fn ->
      ${subscribe}
      Process.register(self(), :subscriber)
      Process.sleep(:infinity)
    end)`;
    for (const node of BILLINGS) await evaluate(node, subscriber);
    for (const node of SHOPS) await evaluate(node, broadcast!);
    const mailbox = "IO.inspect(Process.info(Process.whereis(:subscriber), :messages))";
    for (const node of BILLINGS)
      await expect
        .poll(async () => (await evaluate(node, mailbox)).match(/Shop.Order/g), SOON)
        .toHaveLength(SHOPS.length);
  });

  it("adds a standby, and fails over to it and back", LONG, async () => {
    variables["STANDBY_COOKIE"] = "the-cookie-of-the-standby";
    await giveCertificate(STANDBY);
    await restart(STANDBY);
    await shell(
      "printf %s $STANDBY_COOKIE | install -o isthmus -m 400 /dev/stdin /etc/isthmus/standby.cookie",
    );

    await withCalls(async () => {
      // The standby runs billing's release, which uses TLS and billing's CA by now.
      const withStandby = withAddition(file, fromGuide("failover", "clusters:"));
      await change(withAddition(withStandby, fromGuide("tls", "clusters:").replace("billing:", "standby:")));
      const before = paymentsOn(STANDBY);

      for (const node of BILLINGS) await releases.get(node)!.stop();
      await expect.poll(() => paymentsOn(STANDBY), SOON).toBeGreaterThan(before + 20);
      await Promise.all(BILLINGS.map(restart));
      await bothServe();
    });
  });

  it("makes the standby a canary", LONG, async () => {
    await withCalls(async () => {
      const weighted = file.replace("    to: billing\n", `$&    ${fromGuide("failover", "weight:")}\n`);
      await change(weighted.replace("    priority: 1\n", ""));
    });

    const before = paymentsOn(STANDBY);
    const pay = "Task.await(Task.async(Shop, :checkout, [%Shop.Order{id: 7, cents: 1200}]), :infinity)";
    expect(await evaluate(SHOPS[0], `IO.inspect(Enum.uniq(for _ <- 1..500, do: ${pay}))`)).toBe(
      '[paid: "receipt-7"]\n',
    );
    await expect.poll(() => paymentsOn(STANDBY) - before, SOON).toBeGreaterThan(15);
    expect(paymentsOn(STANDBY) - before).toBeLessThan(100);
  });

  it("adds Node.js clients, which call and connect during the next rollout", LONG, async () => {
    variables["WEB_COOKIE"] = "the-cookie-of-the-web-servers";
    const program = join(home, "clients.mjs");
    await writeClientLoad(fromGuide("clients", "bridge_4391@"), program);
    await shell("nft insert rule inet firewall in tcp dport '{ 4369, 14391, 14392 }' accept");

    await withCalls(async () => {
      await shell(fromGuide("clients", "epmd.socket"));
      await change(withAddition(file, fromGuide("clients", "# add to")));
      const clients = await network.hosts[5]!.start("the clients", process.execPath, [program], variables);
      onTestFinished(() => clients.kill());
      await prints(clients, "receipt-7");

      await rollOut(file);
      await clients.stop();
      expect(clients.output.match(/^(FAILED.*|finished)$/gm)).toEqual(["finished"]);
    });
  });
});
