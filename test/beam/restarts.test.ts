// The promise: with the starter's supervision tree, restarting a serving release fails no call.
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { isNightly } from "../support/nightly.ts";
import { OwnedProcess } from "../support/owned-process.ts";
import { requireOtp } from "../support/peers.ts";
import { ServiceScene, served } from "./service-scene.ts";
import { REPOSITORY, root, scratch, shell } from "./tools.ts";

const [RESTARTS, LONGEST_MS] = isNightly ? [50, 10_000] : [2, 1000];
const BRIDGES = ["a", "b"];
const FLAGS =
  "+sbwt none +sbwtdcpu none +sbwtdio none -start_epmd false -kernel inet_dist_use_interface {127,0,0,1}";

/** Builds the starter's billing with `service_probe`, and without its fixed port. @returns its script */
async function buildRelease(): Promise<string> {
  const home = scratch();
  const project = join(home, "isthmus/examples/starter/billing");
  await shell(
    requireOtp(),
    home,
    `${REPOSITORY}
    mkdir -p ${project}/src && cd ${project}
    cp -R '${root}'examples/starter/billing/{lib,mix.exs} . && cp '${root}test/beam/service_probe.erl' src
    MIX_ENV=prod mix release`,
  );
  return join(project, "_build/prod/rel/billing/bin/billing");
}

it(`${RESTARTS} restarts fail no call of up to ${LONGEST_MS} ms and 20 MB`, {
  timeout: 1_800_000,
}, async () => {
  const scene = await ServiceScene.start();
  const [script, shop] = await Promise.all([buildRelease(), scene.node("shop1")]);
  const route = {
    from: "shop",
    to: "billing",
    nodes: "billing*",
    ready: "Billing.Ready",
    balance: "least_busy",
  };
  const config = {
    admin: { listen: { port: 0 } },
    clusters: { shop: scene.cluster("shop"), billing: scene.cluster("billing", 2) },
    routes: [{ ...route, function: "service_probe:plain/2" }],
  };
  const bridges = await Promise.all(
    BRIDGES.map((name) => scene.files.runFile(scene.configure(name, config), { BRIDGE: name })),
  );

  async function boot(i: number): Promise<OwnedProcess> {
    const release = await OwnedProcess.start("billing", script, ["start"], {
      RELEASE_DISTRIBUTION: "name",
      RELEASE_NODE: `billing${i + 1}@127.0.0.1`,
      RELEASE_COOKIE: "cookie_of_billing",
      ERL_EPMD_PORT: String(scene.epmdPort),
      ERL_FLAGS: FLAGS,
      JOURNAL: scene.journal,
    });
    onTestFinished(async () => void (await release.kill()));
    return release;
  }
  async function waitForNodes(count: number): Promise<void> {
    const series = new RegExp(`^isthmus_route_nodes\\{.*state="up"\\} ${count}$`, "m");
    for (const bridge of bridges)
      await expect.poll(async () => (await bridge.get("/metrics")).text, { interval: 200 }).toMatch(series);
  }

  const releases = await Promise.all([0, 1].map(boot));
  await waitForNodes(2);
  await served(shop, "plain", BRIDGES.length);
  await shop.eval(`service_probe:start_load(${LONGEST_MS})`);

  for (let restart = 0; restart < RESTARTS; restart++) {
    const i = restart % releases.length;
    process.kill(releases[i].pid, "SIGTERM");
    expect((await releases[i].exited).code, releases[i].output).toBe(0);
    expect(releases[i].output).not.toContain("timed out");
    // Without this wait, cached metrics that still show both nodes could end the next wait too early.
    await waitForNodes(1);

    releases[i] = await boot(i);
    await waitForNodes(2);
  }

  const outcomes = "lists:usort([Outcome || {_, _, Outcome} <- service_probe:stop_calls()])";
  expect(await shop.eval(outcomes, { timeoutMs: 150_000 })).toBe("[ok]");
});
