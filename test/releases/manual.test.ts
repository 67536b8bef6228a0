// Follows the manual with real `mix release` builds. The configurations and code come from its pages,
// unchanged.
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { command } from "../support/command.ts";
import { buildRelease, type Env, fromManual, type Machine, onMachines, prints } from "../support/machines.ts";
import { describeNetwork } from "../support/network-namespaces.ts";
import type { OwnedProcess } from "../support/owned-process.ts";
import { root } from "../support/pages.ts";

const PRODUCTION = "docs/guides/other-deployments.md";
const NODES = "docs/reference/compatibility.md";
const FORM = "docs/guides/form-a-cluster.md";
const ELIXIR = "docs/guides/other-deployments.md";

// a Kubernetes Secret that was made with `echo` ends in a newline
const COOKIES = { SHOP_COOKIE: "shop-cookie-0123456789", BILLING_COOKIE: "billing-cookie-0123456789\n" };
const SHOP = { RELEASE_COOKIE: COOKIES.SHOP_COOKIE };
const BILLING = { RELEASE_NODE: "billing", RELEASE_COOKIE: COOKIES.BILLING_COOKIE };
const RUN = "isthmus run isthmus.yaml";
const CHECK = "isthmus check --connect isthmus.yaml";
const CALL = fromManual(PRODUCTION, "GenServer.call").trim();
const callOf = (bridge: string): string => CALL.replace(":to_billing@gate", `:"${bridge}"`);
const longName = (node: string): Env => ({ RELEASE_DISTRIBUTION: "name", RELEASE_NODE: node });
const NO_EPMD = {
  "vm.args": fromManual(NODES, "# rel/vm.args.eex"),
  "remote.vm.args": fromManual(NODES, "# rel/remote.vm.args.eex"),
};

async function outputOf(starting: Promise<OwnedProcess>): Promise<string> {
  const started = await starting;
  expect(await started.exited, started.output).toMatchObject({ code: 0 });
  return started.output;
}

/** How many `isthmus form` processes run on a machine. */
async function formsOn({ host }: Machine): Promise<number> {
  const pids = (await host.run("ip", "netns", "pids", host.namespace)).match(/\d+/g) ?? [];
  return pids.filter((pid) => {
    try {
      return readFileSync(`/proc/${pid}/cmdline`, "utf8").includes(`${command}\0form\0`);
    } catch {
      return false;
    }
  }).length;
}

describeNetwork("the manual, with real releases", () => {
  let project: string;
  beforeAll(async () => {
    project = mkdtempSync(join(tmpdir(), "isthmus-releases-"));
    await buildRelease(project);
  });
  afterAll(() => rmSync(project, { recursive: true, force: true }));

  it.concurrent("run: default releases, the bridge starts first, and each part restarts", () =>
    onMachines(project, async ({ web1, web2, pay1 }) => {
      // The bridge shares a machine with a release here, which then depends on its embedded epmd.
      const yaml = fromManual(PRODUCTION, "# isthmus.yaml").replaceAll("@gate", "@web1");
      const call = callOf("to_billing@web1");
      web1.file("isthmus.yaml", yaml);
      const bridge = await web1.isthmus(RUN, COOKIES);
      await prints(bridge, "isthmus started");
      const [beside, shop, billing] = await Promise.all([
        web1.install(SHOP).start(),
        web2.install(SHOP).start(),
        pay1.install(BILLING).start(),
      ]);
      const reachesAll = `Node.disconnect(:shop@web1); Node.ping(:shop@web1) == :pong && ${call}`;
      expect(await shop.rpc(reachesAll)).toBe("42");
      expect(bridge.output.match(/node depends on embedded epmd/g)).toHaveLength(1);

      await bridge.kill();
      web1.file("isthmus.yaml", `${yaml}pairs: [{ clusters: [shop, billing], trust: full }]\n`);
      await web1.isthmus(RUN, COOKIES);
      // the group leader of this call is on the node of `bin/shop rpc`, which no configuration lists
      const print = ':billing@pay1 in Node.list(:hidden) && :erpc.call(:billing@pay1, IO, :puts, ["across"])';
      expect(await shop.rpc(`(${reachesAll}) && ${print}`)).toBe("across\n:ok");

      await Promise.all([beside.restart(), billing.restart()]);
      expect(await beside.rpc(call)).toBe("42");
    }));

  it.concurrent("run: long names without epmd, the releases start first", () =>
    onMachines(project, async ({ web1, web2, pay1, gate }) => {
      const [listed, unlisted, billing] = await Promise.all([
        web1.install({ ...SHOP, ...longName("shop@10.0.0.11") }, NO_EPMD).start(),
        web2.install({ ...SHOP, ...longName("shop@10.0.0.12") }, NO_EPMD).start(),
        pay1.install({ ...BILLING, ...longName("billing@10.0.0.13") }).start(),
      ]);
      const mirrors = 'mirrors: [{ from: billing, to: shop, as: "{name}-{host}@10.0.0.14" }]';
      gate.file("isthmus.yaml", `${fromManual(NODES, "# isthmus.yaml")}${mirrors}\n`);
      const ping = gate.isthmus("isthmus ping --port 6789 shop@10.0.0.11", {
        ISTHMUS_COOKIE: COOKIES.SHOP_COOKIE,
      });
      await Promise.all([outputOf(ping), gate.isthmus(RUN, COOKIES)]);
      const call = callOf("to_billing@10.0.0.14");
      const dialed = `:"to_billing@10.0.0.14" in Node.list(:hidden) && ${call}`;
      expect(await Promise.all([listed.rpc(dialed), unlisted.rpc(call)])).toEqual(["42", "42"]);
      // the replicas share the name `shop`, and each has its own mirror
      const pings = 'Enum.all?([11, 12], &(Node.ping(:"shop-10-0-0-#{&1}@10.0.0.14") == :pong))';
      expect(await billing.rpc(pings)).toBe("true");
    }));

  it.concurrent("run: a firewall lets only the bridge connect", () =>
    onMachines(project, async ({ gate, web2, pay1 }) => {
      await gate.dropIncoming();
      const yaml = fromManual(PRODUCTION, "# isthmus.yaml")
        .replace("shop@web1, ", "")
        .replaceAll("    cookie:", "    epmd: { register: false }\n    cookie:");
      // the node calls all the time, and boots only once the bridge has found it
      const calls = `fn -> for _ <- Stream.interval(50), do: spawn(fn -> try do ${CALL} catch _, _ -> nil end end) end`;
      const first = `fn -> IO.puts("connected after the wait: #{:to_billing@gate in Node.list(:hidden)}") end`;
      const task = (id: string, fun: string) => `Supervisor.child_spec({Task, ${fun}}, id: :${id})`;
      const children = `IO.puts("waiting"); [${task("calls", calls)}, {Isthmus.AwaitBridge, :to_billing@gate}, ${task("first", first)}]`;
      await pay1.install(BILLING).start();
      const shop = await web2.install({ ...SHOP, TEST_CHILDREN: children }).launch();
      await prints(shop.process, "waiting");

      gate.file("early.yaml", yaml.replace("to_billing@", "bridge@"));
      gate.file("isthmus.yaml", yaml);
      const checked = outputOf(gate.isthmus(CHECK.replace("isthmus.yaml", "early.yaml"), COOKIES));
      await gate.isthmus(RUN, COOKIES);
      await prints(shop.process, "booted");
      expect(await shop.rpc(CALL)).toBe("42");
      expect(shop.process.output).toContain("connected after the wait: true");
      expect(await checked).toContain("Rename the bridge to z_bridge@gate");
    }));

  it.concurrent("run: a firewall lets only the node connect", () =>
    onMachines(project, async ({ gate, web2, pay1 }) => {
      await pay1.dropIncoming();
      gate.file("isthmus.yaml", fromManual(PRODUCTION, "# isthmus.yaml"));
      const [bridge, shop, billing] = await Promise.all([
        gate.isthmus(RUN, COOKIES),
        web2.install(SHOP).start(),
        pay1.install(BILLING).start(),
      ]);
      await prints(bridge, "isthmus started");
      // in a list, so that a failure is not retried
      expect(await billing.rpc("[Node.connect(:to_shop@gate)]")).toBe("[true]");
      expect(await shop.rpc(CALL)).toBe("42");
    }));

  it.concurrent("form: default releases that start it from env.sh", ({ expect }) =>
    onMachines(project, async ({ web1, web2 }) => {
      web1.file("form.yaml", fromManual(FORM, "# form.yaml"));
      const script = `PATH="$RELEASE_ROOT/bin:$PATH"\n${web1.paths(fromManual(FORM, "isthmus form /etc/isthmus/form.yaml &"))}`;
      const [one, other] = await Promise.all([
        web1.install({}, { "env.sh": script }).start(),
        web2.install({}).start(),
      ]);
      const joined = "Node.list() == [:shop@web2]";
      expect(await one.rpc(joined)).toBe("true");
      await one.restart();
      expect(await other.rpc("Node.list() == [:shop@web1]")).toBe("true");
      await expect.poll(() => formsOn(web1), { interval: 300 }).toBe(1);
    }));

  it.concurrent("form: long names without epmd, it starts first, and each part restarts", () =>
    onMachines(project, async ({ web1, web2 }) => {
      web1.file("form.yaml", fromManual(FORM, "# form.yaml").replace(/@web(\d)/g, "@10.0.0.1$1"));
      const env = { ...SHOP, ...longName("shop@10.0.0.11"), ERL_DIST_PORT: "6789" };
      const form = await web1.isthmus("isthmus form form.yaml", env);
      await prints(form, "isthmus form started");
      const [, other] = await Promise.all([
        web1.install(env, NO_EPMD).start(),
        web2.install({ ...env, ...longName("shop@10.0.0.12") }, NO_EPMD).start(),
      ]);
      const joined = 'Node.list() == [:"shop@10.0.0.11"]';
      expect(await other.rpc(joined)).toBe("true");
      await form.kill();
      await Promise.all([other.restart(), web1.isthmus("isthmus form form.yaml", env)]);
      expect(await other.rpc(joined)).toBe("true");
    }));

  it.concurrent("run and form in the supervision tree of two replicas", () =>
    onMachines(project, async ({ web1, pay1, pay2 }) => {
      const form = /`(\{Isthmus, \["form".*?)`/.exec(readFileSync(join(root, ELIXIR), "utf8"))![1];
      const children = `${fromManual(ELIXIR, "# lib/billing/application.ex")}[${form} | children]`;
      const replicas = [pay1, pay2].map((machine) => {
        machine.file("isthmus.yaml", fromManual(ELIXIR, "# /etc/isthmus/isthmus.yaml"));
        machine.file("form.yaml", fromManual(FORM, "# form.yaml").replaceAll("shop@web", "billing@pay"));
        const { SHOP_COOKIE } = COOKIES;
        return machine.install({ ...BILLING, SHOP_COOKIE, TEST_CHILDREN: machine.paths(children) }).start();
      });
      const [shop, billing] = await Promise.all([web1.install(SHOP).start(), ...replicas]);

      expect(await billing!.rpc("Node.list() == [:billing@pay2]")).toBe("true");
      const charge = (host: string): string => `:erpc.call(:to_billing@${host}, Billing.Api, :charge, [7])`;
      const both = `try do {${charge("pay1")}, ${charge("pay2")}} rescue _ -> false end`;
      expect(await shop!.rpc(both)).toBe("{:paid, :paid}");
    }));
});
