import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { type Beam, startBeam } from "../support/beam.ts";
import { BridgeCommands, command, type RunningBridge, start } from "../support/bridge-command.ts";
import { type Consul, startConsul } from "../support/consul.ts";
import { type Epmd, freePort, startEpmd } from "../support/epmd.ts";
import { type Postgres, startPostgres } from "../support/postgres.ts";
import { until } from "../support/two-clusters.ts";

// Commands as a user runs them, and real nodes on both sides.
let bridges: BridgeCommands;
let epmds: Epmd[];
let shop: Beam;
let billing: Beam;
beforeAll(async () => {
  bridges = new BridgeCommands();
  epmds = await Promise.all([startEpmd(), startEpmd()]);
  [shop, billing] = await Promise.all([startShop(), startBilling()]);
  await Promise.all([shop, billing].map((beam) => beam.eval("isthmus_probe:orders(orders)")));
});
afterEach(() => bridges.kill());
afterAll(async () => {
  await bridges?.stop();
  await Promise.all([shop?.stop(), billing?.stop()]);
  await Promise.all(epmds?.map((epmd) => epmd.stop()) ?? []);
});

function startShop(): Promise<Beam> {
  return startBeam({ name: "shop1@127.0.0.1", cookie: "shop_biscuit", epmdPort: epmds[0]!.port, otp: 25 });
}

function startBilling(): Promise<Beam> {
  return startBeam({
    name: "billing1@127.0.0.1",
    cookie: "billing_biscuit",
    epmdPort: epmds[1]!.port,
    otp: 27,
  });
}

/** A cluster of one of the two nodes. */
function cluster(id: "shop" | "billing", node = "bridge"): string {
  return `{ node: ${node}@127.0.0.1, cookie: ${id}_biscuit, listen: { host: 127.0.0.1 }, epmd: { port: ${epmds[id === "shop" ? 0 : 1]!.port} }, discovery: { hosts: [${id}1@127.0.0.1] } }`;
}

/** What the examples take from the environment. */
const environment = () => ({
  SHOP_COOKIE: "shop_biscuit",
  BILLING_COOKIE: "billing_biscuit",
  SHOP_EPMD_PORT: String(epmds[0]!.port),
  BILLING_EPMD_PORT: String(epmds[1]!.port),
  ADMIN_PORT: "0",
});
const example = (name: string): string => fileURLToPath(new URL(`../../examples/${name}`, import.meta.url));

const ROUTES = `routes:
  - { from: shop, to: billing, name: orders, node: billing1@127.0.0.1 }
  - { from: billing, to: shop, name: orders, node: shop1@127.0.0.1 }
`;
const ADMIN = "admin: { listen: { port: 0 } }\n";
const CALL = "gen_server:call({orders, 'bridge@127.0.0.1'}, {add, 1, 2})";

async function stop(bridge: RunningBridge): Promise<void> {
  bridge.signal("SIGTERM");
  expect(await bridge.ended).toBe(0);
  expect(bridge.output).not.toMatch(/biscuit|s3cret/);
}

describe("a running bridge", () => {
  it("shows in health, metrics and status that a node is lost and returns", async () => {
    const bridge = await bridges.run(
      "plain.yaml",
      `clusters:\n  shop: ${cluster("shop")}\n  billing: ${cluster("billing")}\n${ROUTES}admin: { listen: { port: 0 }, socket: admin.sock }\n`,
    );
    await bridge.ready();
    expect(await shop.eval(CALL)).toBe("3");
    await expect
      .poll(() => bridge.metric('isthmus_cluster_forwarded_total{cluster="shop"}'))
      .toBeGreaterThan(0);
    await expect
      .poll(() => bridge.metric('isthmus_rule_decisions_total{rule="routes[0]",decision="allowed"}'))
      .toBeGreaterThan(0);
    await shop.eval("catch gen_server:call({secrets, 'bridge@127.0.0.1'}, x)");
    const denied = '{cluster="shop",name="(other)",reason="no route"}';
    await expect.poll(() => bridge.metric(`isthmus_denied_total${denied}`)).toBeGreaterThan(0);
    const orders = '{from="shop",to="billing",name="orders"}';
    await expect.poll(() => bridge.metric(`isthmus_call_duration_seconds_count${orders}`)).toBe(1);
    await expect.poll(() => bridge.metric(`isthmus_call_failures_total${orders}`)).toBe(0);
    const top = start([command, "top", "--url", bridge.url]);
    expect(await top.ended, top.output).toBe(0);
    expect(top.output).toMatch(/shop -> billing orders +[\d.]+ /);
    expect(top.output).toContain("denied: call to secrets from shop1@127.0.0.1, once");
    const shown = start([command, "status", "--url", bridge.url]);
    expect(await shown.ended, shown.output).toBe(0);
    expect(shown.output).toMatch(/running for .*, ready\n/);
    expect(shown.output).toMatch(
      /cluster shop\n.*registered with epmd\n +connected +shop1@127.0.0.1 for \d+[sm].* waiting, no losses\n/,
    );

    const socket = join(bridges.folder, "admin.sock");
    const tap = start([command, "tap", "shop -> billing orders", "--socket", socket]);
    // it may start between a call and its answer
    const called =
      / shop1@127.0.0.1 -> billing1@127.0.0.1 {2}call orders {2}\d+ B {2}\{add, 1, 2\}\n.*reply orders after/s;
    await until(async () => {
      await shop.eval(CALL);
      return called.test(tap.output);
    }, "the tap shows a call and its answer");
    await tap.kill();

    await billing.kill();
    await until(async () => (await bridge.get("/readyz?cluster=billing")).status === 503, "it is away");
    expect((await bridge.get("/readyz")).status).toBe(200);
    expect(JSON.parse((await bridge.get("/readyz")).text).reasons).toEqual([
      { cluster: "billing", reason: "is connected to no node" },
    ]);
    expect((await bridge.get("/livez")).status).toBe(200);
    await expect
      .poll(() => bridge.metric('isthmus_cluster_connections{cluster="billing",kind="visible"}'))
      .toBe(0);
    await shop.eval(`catch ${CALL}`);
    await expect.poll(() => bridge.metric(`isthmus_call_failures_total${orders}`)).toBe(1);
    // The status has a cache of its own, so it can be older than the metrics.
    const readStatus = async () => JSON.parse((await bridge.get("/status")).text).bridge;
    await expect
      .poll(async () => (await readStatus()).traffic.find(({ name }) => name === "orders").failures)
      .toBe(1);
    const down = start([command, "status", "--url", bridge.url]);
    expect(await down.ended).toBe(0);
    expect(down.output).toMatch(/The nodes of billing have stopped.*\n +billing1@127.0.0.1 \(/s);

    billing = await startBilling();
    await billing.eval("isthmus_probe:orders(orders)");
    await bridge.ready();
    expect(await shop.eval(CALL)).toBe("3");
    await stop(bridge);
    const gone = start([command, "status", "--url", bridge.url]);
    expect(await gone.ended).toBe(1);
    expect(gone.output).toContain("STATUS_UNREACHABLE");
  });

  it("is not ready while its epmd is away", async () => {
    const own = await startEpmd();
    const bridge = await bridges.run(
      "epmd.yaml",
      `clusters:
  shop: ${cluster("shop")
    .replace(/epmd: \{[^}]*\}/, `epmd: { port: ${own.port}, embedded: never }`)
    .replace(/, discovery.*\} \}/, ` }`)}
  billing: ${cluster("billing")}
${ADMIN}`,
    );
    await until(
      async () => (await bridge.metric('isthmus_cluster_registered{cluster="shop"}')) === 1,
      "it is registered",
    );
    await own.stop();
    await until(
      async () => (await bridge.get("/readyz")).text.includes("is not registered with epmd"),
      "it is registered no more",
    );
    await bridge.kill();
  });
});

describe("two bridges, joined by a trunk", () => {
  it("link clusters of two sites, each with its own file", async () => {
    const port = await freePort();
    const env = {
      ...environment(),
      TRUNK_SECRET: "s3cret-of-north-and-south",
      TRUNK_PORT: String(port),
      SOUTH: `ws://127.0.0.1:${port}/trunk`,
    };
    const north = await bridges.runFile(example("trunk/north.yaml"), env);
    await until(
      async () => (await north.get("/readyz")).text.includes("has no session with the bridge of site south"),
      "north waits for south",
    );
    const south = await bridges.runFile(example("trunk/south.yaml"), env);
    await Promise.all([north.ready(), south.ready()]);
    expect(await shop.eval(CALL)).toBe("3");
    expect(await billing.eval(CALL)).toBe("3");
    // The example is strict, so a server can be monitored by its name, but not called by its pid.
    await shop.eval("monitor(process, {orders, 'bridge@127.0.0.1'})");
    const pid = "element(1, gen_server:call({orders, 'bridge@127.0.0.1'}, whoami))";
    expect(await shop.eval(`catch gen_server:call(${pid}, {echo, over_there})`)).toContain("noproc");
    expect(await north.metric('isthmus_trunk_state{site="south",link="shop billing",state="up"}')).toBe(1);
    expect(
      await south.metric('isthmus_trunk_bytes_total{site="north",link="shop billing",direction="in"}'),
    ).toBeGreaterThan(0);
    expect((await north.get("/status")).text + (await south.get("/status")).text).not.toContain("s3cret");
    const shown = start([command, "status", "--url", north.url]);
    expect(await shown.ended, shown.output).toBe(0);
    expect(shown.output).toContain("trunk to south (shop billing)\n  state       up");

    await south.kill();
    expect(
      await shop.eval("receive {'DOWN', _, process, _, R} -> R after 30000 -> nothing end", {
        timeoutMs: 40_000,
      }),
    ).toBe("noconnection");
    expect((await north.get("/readyz?cluster=billing")).status).toBe(503);
    await stop(north);
  });
});

describe("groups and mirrored nodes", () => {
  it("are shared as in the example", async () => {
    const bridge = await bridges.runFile(example("groups/isthmus.yaml"), environment());
    await bridge.ready();
    for (const beam of [shop, billing]) await beam.eval("{ok, _} = pg:start(pg), {ok, _} = pg:start(news)");
    await billing.eval(
      "pg:join({invoices, eu}, self()), pg:join(other, self()), pg:join(news, headlines, self())",
    );
    await until(
      async () => (await shop.eval("pg:which_groups()")) === "[{invoices,eu}]",
      "the group is seen",
    );
    expect(await shop.eval("[Pid ! {invoice, 1} || Pid <- pg:get_members({invoices, eu})], ok")).toBe("ok");
    expect(await billing.eval("receive {invoice, N} -> N after 5000 -> nothing end")).toBe("1");
    await until(
      async () => (await shop.eval("length(pg:get_members(news, headlines))")) === "1",
      "the news are seen",
    );
    await shop.eval("[Pid ! {headline, rain} || Pid <- pg:get_members(news, headlines)]");
    expect(await billing.eval("receive {headline, H} -> H after 5000 -> nothing end")).toBe("rain");
    expect(
      await bridge.metric(
        'isthmus_group_members{entry="0",from="shop",to="billing",scope="pg",mode="members"}',
      ),
    ).toBe(1);

    const mirror = "{orders, 'billing1_over_there@127.0.0.1'}";
    expect(await shop.eval(`gen_server:call(${mirror}, {add, 1, 2})`)).toBe("3");
    expect(await bridge.metric('isthmus_mirrors{from="shop",to="billing"}')).toBe(1);
    const shown = start([command, "status", "--url", bridge.url]);
    expect(await shown.ended, shown.output).toBe(0);
    expect(shown.output).toContain(
      "billing1_over_there@127.0.0.1 in shop stands for billing1@127.0.0.1 in billing",
    );
    await stop(bridge);
    await until(async () => (await shop.eval("pg:which_groups()")) === "[]", "the groups are gone with it");
  });
});

describe("two bridges with one lease", () => {
  let consul: Consul;
  let postgres: Postgres;
  beforeAll(async () => {
    [consul, postgres] = await Promise.all([startConsul(), startPostgres()]);
  });
  afterAll(async () => {
    await Promise.all([consul?.stop(), postgres?.remove()]);
  });

  /** The lease, and the variable that its secret is in. */
  const leases = {
    consul: () => [
      `{ lease: consul, name: pair, url: "${consul.url}", token: "\${SECRET}", ttl_seconds: 10 }`,
      consul.token,
    ],
    postgres: () => [
      `{ lease: postgres, name: pair, ttl_seconds: 3, database: { host: ${postgres.host}, port: ${postgres.port}, user: ${postgres.user}, password: "\${SECRET}", database: ${postgres.database} } }`,
      postgres.password,
    ],
  };

  it.each(["consul", "postgres"] as const)(
    "have one that is active, and the other takes over: %s",
    async (lease) => {
      const [availability, secret] = leases[lease]() as [string, string];
      const file = `clusters:
  shop: ${cluster("shop")}
  billing: ${cluster("billing")}
${ROUTES}${ADMIN}high_availability: ${availability}
`;
      const env = { SECRET: secret };
      const first = await bridges.run("first.yaml", file, env);
      await until(
        async () => (await first.metric('isthmus_state{state="running"}')) === 1,
        "the first is active",
      ).catch((error: unknown) => {
        throw new Error(`${String(error)}: ${first.output}`);
      });
      await first.ready();
      const second = await bridges.run("second.yaml", file, env);
      await until(
        async () => (await second.metric('isthmus_state{state="standby"}')) === 1,
        "the second waits",
      );
      await expect.poll(async () => (await second.get("/readyz")).status, { timeout: 20_000 }).toBe(200);
      const status = JSON.parse((await second.get("/status")).text);
      expect(status).toMatchObject({ state: "standby", availability: { lease, activations: 0 } });
      expect(status).not.toHaveProperty("bridge");
      expect(await shop.eval(CALL)).toBe("3");

      await stop(first);
      await until(
        async () => (await second.metric('isthmus_state{state="running"}')) === 1,
        "the second is active",
      );
      await second.ready();
      expect(await second.metric("isthmus_activations_total")).toBe(1);
      expect(await shop.eval(CALL)).toBe("3");
      expect(await billing.eval(CALL)).toBe("3");
      expect(first.output + second.output).not.toContain(secret);
      // one that waits ends at once
      const third = await bridges.run("third.yaml", file, env);
      await until(
        async () => (await third.metric('isthmus_state{state="standby"}')) === 1,
        "the third waits",
      );
      await stop(third);
      await stop(second);
    },
  );
});
