import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import { acceptingRisks } from "../support/accepted-risks.ts";
import { command } from "../support/command.ts";
import { startConsul } from "../support/consul.ts";
import { type CuttingProxy, startCuttingProxy } from "../support/cutting-proxy.ts";
import { kubernetesMissing, startKubernetes } from "../support/kubernetes.ts";
import { OwnedProcess } from "../support/owned-process.ts";
import { startPostgres } from "../support/postgres.ts";
import { BRIDGE, Ends, type RealCluster, startCluster, until } from "../support/two-bridges.ts";

/**
 * One of two bridges for the same clusters, each with a way of its own to the service that keeps the lease.
 */
interface Contender {
  readonly process: OwnedProcess;
  readonly way: CuttingProxy;
}

// each logs that it gave up the lease before another one can acquire it
const isActive = ({ process: { running, output } }: Contender): boolean =>
  running &&
  output.lastIndexOf("became active") >
    Math.max(output.lastIndexOf("lease lost"), output.lastIndexOf("releasing lease"));

const SECRET = "what both bridges know";

/** What keeps the lease. */
const SERVICES = [
  ["PostgreSQL", "postgres"],
  ["Consul", "consul"],
  ...(kubernetesMissing ? [] : ([["Kubernetes", "kubernetes"]] as const)),
] as const;

for (const [service, lease] of SERVICES) {
  describe(`two bridges for one pair of clusters, and a lease in ${service}`, () => standby(service, lease));
}

function standby(service: (typeof SERVICES)[number][0], lease: (typeof SERVICES)[number][1]): void {
  const ends = new Ends();
  let folder: string;
  let shop: RealCluster;
  let billing: RealCluster;
  let target: number;
  let keys: Readonly<Record<string, unknown>>;
  const contenders: Contender[] = [];

  beforeAll(async () => {
    folder = ends.add(mkdtempSync(join(tmpdir(), "isthmus-standby-")), (path) =>
      rmSync(path, { recursive: true, force: true }),
    );
    [shop, billing] = await Promise.all([startCluster(ends, "shop"), startCluster(ends, "billing")]);
    if (lease === "consul") {
      const consul = ends.add(await startConsul(), (one) => one.stop());
      target = Number(new URL(consul.url).port);
      const token = await consul.tokenWith('key_prefix "isthmus/lease/" { policy = "write" }');
      writeFileSync(join(folder, "token"), token, { mode: 0o400 });
      // A lease of one second ends if no renewal succeeds for 670 ms, which would make this a test of timing.
      keys = { ttl_seconds: 3, token: { file: "token" } };
    } else if (lease === "kubernetes") {
      const kubernetes = ends.add(await startKubernetes(), (one) => one.remove());
      target = kubernetes.port;
      writeFileSync(join(folder, "token"), kubernetes.token);
      writeFileSync(join(folder, "ca.pem"), kubernetes.ca);
      // On a busy machine, the API server can be too slow for a lease of one second.
      keys = { ttl_seconds: 4, token_file: "token", ca: "ca.pem", namespace: "default" };
    } else {
      const { user, password, database, port } = ends.add(await startPostgres(), (one) => one.remove());
      target = port;
      writeFileSync(join(folder, "password"), password, { mode: 0o400 });
      keys = {
        ttl_seconds: 1,
        database: { host: "127.0.0.1", user, database, password: { file: "password" } },
      };
    }
    contenders.push(await start(1), await start(2));
    await until(() => contenders.some(isActive), "one is active", 60_000);
    await until(flows, "calls go across");
  }, 120_000);
  afterAll(() => ends.run());
  afterEach(({ task }) => {
    // Only the bridges' logs say why one of them has lost the lease.
    if (task.result?.state === "fail")
      for (const contender of contenders) process.stdout.write(contender.process.output);
  });

  async function start(number: number): Promise<Contender> {
    const way = ends.add(await startCuttingProxy(target), (one) => one.close());
    const file = join(folder, `isthmus${number}.yaml`);
    const cluster = ({ options }: RealCluster) => {
      if ("site" in options) throw new Error("cannot be");
      const { node, cookie, listen, epmd } = options;
      return { node, cookie, listen, epmd };
    };
    const own =
      lease === "postgres"
        ? { ...keys, database: { ...(keys["database"] as object), port: way.port } }
        : { ...keys, url: `${lease === "consul" ? "http" : "https"}://127.0.0.1:${way.port}` };
    const configuration = {
      clusters: { shop: cluster(shop), billing: cluster(billing) },
      routes: [{ from: "shop", to: "billing", name: "orders", nodes: [billing.beam.node] }],
      policy: [{ action: "allow", pid: true, accept_warnings: "open_pid" }],
      shutdown: { drain_seconds: 2 },
      high_availability: { lease, name: "shop-billing", secret: SECRET, ...own },
    };
    // JSON is YAML
    writeFileSync(file, acceptingRisks(JSON.stringify(configuration)), { mode: 0o400 });
    const args = [command, "run", file, "--log-format", "json"];
    const process_ = await OwnedProcess.start(`bridge ${number}`, process.execPath, args, {});
    ends.add(process_, (one) => one.kill());
    return { process: process_, way };
  }

  async function flows(): Promise<boolean> {
    const answer = await shop.beam.eval(`catch gen_server:call({orders, ${BRIDGE}}, {add, 1, 2}, 2000)`);
    return answer === "3";
  }

  /** The one that is active, and the other. */
  function roles(): [Contender, Contender] {
    const [first, second] = contenders as [Contender, Contender];
    expect([isActive(first), isActive(second)].sort()).toEqual([false, true]);
    return isActive(first) ? [first, second] : [second, first];
  }

  /** What happens to the active one makes the other active. @returns when calls go across again */
  async function takeover(what: string, happens: (active: Contender) => unknown): Promise<Contender> {
    const [active, other] = roles();
    const faults: string[] = [];
    const watch = setInterval(() => {
      if (isActive(active) && isActive(other)) faults.push("two are active");
    }, 5);
    try {
      const startedAt = performance.now();
      await happens(active);
      await until(() => isActive(other), "the other is active", 90_000);
      await until(flows, "calls go across");
      process.stdout.write(
        `takeover, ${service}, ${what}: ${((performance.now() - startedAt) / 1000).toFixed(2)} s until calls are answered\n`,
      );
      expect(faults).toEqual([]);
    } finally {
      clearInterval(watch);
    }
    return active;
  }

  it("after a shutdown of the active one the other continues", { timeout: 120_000 }, async () => {
    const former = await takeover("active ended by SIGTERM", ({ process: one }) => one.stop());
    contenders[contenders.indexOf(former)] = await start(3);
  });

  it("after the active one is killed the other continues, and knows the pids that processes hold", {
    timeout: 120_000,
  }, async () => {
    await shop.beam.eval(`persistent_term:put(held, gen_server:call({orders, ${BRIDGE}}, spawn_worker))`);
    // The state goes to the lease every second, and is stored with the next renewal, which a busy service may
    // delay.
    await new Promise((resolve) => setTimeout(resolve, 2_000));
    const [{ way }] = roles();
    const { answers } = way;
    await until(() => way.answers >= answers + 6, "the lease has been renewed again");
    const former = await takeover("active killed", ({ process: one }) => one.kill());
    expect(
      await shop.beam.eval(
        `W = persistent_term:get(held), M = monitor(process, W), W ! {stop, done},
         receive {'DOWN', M, process, W, R} -> R after 5000 -> nothing end`,
      ),
    ).toBe("done");
    contenders[contenders.indexOf(former)] = await start(4);
  });

  it("an active one without access to the lease stops, and the other continues; later the first is the standby", {
    timeout: 120_000,
  }, async () => {
    const former = await takeover("active cut off from the service", ({ way }) => way.stall());
    expect(former.process.running).toBe(true);
    expect(isActive(former)).toBe(false);
    former.way.down = true;
    expect(former.process.output).toContain("lease lost");
    roles();
  });
}
