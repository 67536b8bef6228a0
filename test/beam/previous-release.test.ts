// Sites, clients and workers can be upgraded one at a time, in any order. upgrade.nightly.test.ts rolls
// a pool and two sites under load.
import { rmSync } from "node:fs";
import { join } from "node:path";
import { atom, connect } from "@isthmus/client";
import { epmdResolver } from "@isthmus/epmd-client";
import { describe, expect, it } from "vitest";
import { command, start } from "../support/bridge-command.ts";
import { freePort } from "../support/epmd.ts";
import { requireOtp } from "../support/peers.ts";
import { releasedSources } from "../support/released-command.ts";
import { clientOf, type Release, ServiceScene, served } from "./service-scene.ts";
import { root, scratch, shell } from "./tools.ts";

const PLAIN = "service_probe:plain/2";

describe.each([
  ["today", "previous"],
  ["previous", "today"],
] as const)("%s beside %s", (one, other) => {
  it("two sites call each other, and a proxy pid survives when a site changes its release", async () => {
    const scene = await ServiceScene.start();
    const [shop, billing] = await Promise.all([
      scene.node("shop1", { hasElixir: false }),
      scene.node("billing1"),
    ]);
    const port = await freePort();
    const site = (own: string, far: string, link: object) => ({
      pool: undefined,
      state_file: `${own}.state`,
      clusters: { [own]: scene.cluster(own), [far]: { site: far } },
      routes: [
        { from: own, to: far, function: PLAIN },
        { from: far, to: own, function: PLAIN, nodes: `${own}*` },
      ],
      trunk: { site: own, sites: { [far]: { secret: "the secret of both sites", ...link } } },
    });
    const south = site("billing", "shop", {});
    const listen = { host: "127.0.0.1", port };
    await scene.bridge("south", { ...south, trunk: { ...south.trunk, listen } }, other);
    const north = site("shop", "billing", { connect: `ws://127.0.0.1:${port}/trunk` });
    const first = await scene.bridge("north", north, one);

    const call = (bridge: string, deed: string): string =>
      `catch erpc:call('${bridge}@127.0.0.1', service_probe, plain, [1, ${deed}], 5000)`;
    await expect.poll(() => shop.eval(call("north_shop", "{echo, 1}"))).toBe("1");
    await expect.poll(() => billing.eval(call("south_billing", "{echo, 2}"))).toBe("2");

    // Billing gives the shop the pid of its `init`, and checks what comes back later.
    const give = call("south_billing", "{keep, whereis(init)}");
    const isSame = `whereis(init) =:= (${call("south_billing", "kept")})`;
    expect(await billing.eval(give)).toBe("ok");
    first.signal("SIGTERM");
    await first.ended;
    await scene.bridge("north", north, other);
    await expect.poll(() => billing.eval(isSame)).toBe("true");
  });

  it("a client calls through a bridge", async () => {
    const scene = await ServiceScene.start();
    await scene.node("billing1");
    const web = {
      ...scene.cluster("web"),
      epmd: { port: scene.epmdPort },
      discovery: undefined,
      clients: true,
      untrusted: true,
      atoms: ["echo"],
    };
    const routes = [{ from: "web", to: "billing", function: PLAIN, nodes: "billing*" }];
    await scene.bridge("a", { clusters: { web, billing: scene.cluster("billing") }, routes }, other);

    const program = `import { atom, connect, tuple } from "${await clientOf(one, scene.files.folder)}";
const billing = await connect("a_web@127.0.0.1", { cookie: "cookie_of_web", timeoutMs: 30_000 });
console.log(await billing.call("service_probe", "plain", [1, tuple(atom("echo"), "grüße")]));
await billing.call("service_probe", "far", [2, 3]).catch((error) => console.log(error.code));
await billing.close();`;
    const client = start([scene.files.write("client.mjs", program)], { ERL_EPMD_PORT: `${scene.epmdPort}` });
    expect(await client.ended, client.output).toBe(0);
    expect(client.output).toBe("grüße\nRPC_FAILED\n");
  });

  it("the Mix package runs a pool of workers, and replaces them", async () => {
    const home = scratch();
    const worker = join(other === "today" ? root : releasedSources(home), "beam/lib/isthmus/worker");
    const script = `cat > worker.mjs <<'END'
import { serve } from "${await clientOf(one, home)}";
serve({ pid: () => process.pid, async *count({ args: [last] }) { for (let i = 1; i <= last; i++) yield i; } });
END
cat > run.exs <<'END'
for source <- Path.wildcard("${join(worker, "../../../src")}/isthmus_stream_reader.erl") do
  {:ok, module, code} = :compile.file(String.to_charlist(source), [:binary])
  :code.load_binary(module, ~c"", code)
end
Kernel.ParallelCompiler.require(["${worker}.ex" | Path.wildcard("${worker}/*.ex")], return_diagnostics: true)
pool = {Isthmus.Worker, name: Pool, command: ["node", "worker.mjs"], pool_size: 1, max_calls: 2}
{:ok, _} = Supervisor.start_link([pool], strategy: :one_for_one)
IO.inspect(Enum.to_list(Isthmus.Worker.stream(Pool, {:count, 3}, timeout: 60_000)), label: "stream")
for options <- [[], [window: 100]] do
  true = Enum.to_list(Isthmus.Worker.stream(Pool, {:count, 6000}, [timeout: 60_000] ++ options)) == Enum.to_list(1..6000)
end
first = Isthmus.Worker.call(Pool, :pid, 60_000)
Enum.find(Stream.repeatedly(fn -> Isthmus.Worker.call(Pool, :pid, 60_000) end), &(&1 != first))
IO.puts("replaced")
END
elixir run.exs`;
    expect(await shell(requireOtp(27), home, script)).toMatch(/stream: \[1, 2, 3\].*replaced/s);
  });
});

it("a context arrives once every part is new and the routes list it, and breaks nothing before", async () => {
  const scene = await ServiceScene.start();
  const [oldShop, newShop] = await Promise.all([
    scene.node("shop1", { hasElixir: false, release: "previous" }),
    scene.node("shop2", { hasElixir: false }),
    scene.node("billing1"),
  ]);
  const port = await freePort();
  const secret = "the secret of both sites";
  const file = (name: string, keys: object) => ({
    routes: [
      {
        from: "shop",
        to: "billing",
        function: PLAIN,
        ...keys,
        ...(name === "south" && { nodes: "billing*" }),
      },
    ],
    ...(name === "south"
      ? {
          clusters: { billing: scene.cluster("billing"), shop: { site: "north" } },
          trunk: { site: "south", listen: { host: "127.0.0.1", port }, sites: { north: { secret } } },
        }
      : {
          clusters: { shop: scene.cluster("shop", 2), billing: { site: "south" } },
          trunk: { site: "north", sites: { south: { connect: `ws://127.0.0.1:${port}/trunk`, secret } } },
        }),
  });
  const call = `logger:set_process_metadata(#{tenant => acme}), isthmus_pool:try_call(service_probe, plain, [1, metadata], 60000)`;
  const [KEYED, NOTHING] = [{ context: ["tenant"] }, "{ok,undefined}"];

  for (const [north, south, arrives] of [
    ["previous", "today", NOTHING],
    ["today", "previous", NOTHING],
    ["today", "today", '{ok,#{tenant => <<"acme">>}}'],
  ] as const) {
    const run = (name: string, release: Release) =>
      scene.bridge(name, file(name, release === "today" ? KEYED : {}), release);
    const bridges = await Promise.all([run("south", south), run("north", north)]);
    for (const shop of [oldShop, newShop]) await served(shop, "plain");
    expect([await oldShop.eval(call), await newShop.eval(call)]).toEqual([NOTHING, arrives]);

    await Promise.all(bridges.map((bridge) => bridge.kill()));
    for (const shop of [oldShop, newShop]) await served(shop, "plain", 0);
  }
});

it("a client with a context calls through a bridge of the previous release", async () => {
  const scene = await ServiceScene.start();
  await scene.node("billing1");
  const web = {
    ...scene.cluster("web"),
    epmd: { port: scene.epmdPort },
    discovery: undefined,
    clients: true,
  };
  const routes = [{ from: "web", to: "billing", function: PLAIN, nodes: "billing*" }];
  await scene.bridge("a", { clusters: { web, billing: scene.cluster("billing") }, routes }, "previous");

  const resolver = epmdResolver({ port: scene.epmdPort });
  const options = {
    cookie: "cookie_of_web",
    resolver,
    timeoutMs: 30_000,
    context: () => ({ tenant: "acme" }),
  };
  await using billing = await connect("a_web@127.0.0.1", options);
  expect(`${await billing.call("service_probe", "plain", [1, atom("metadata")])}`).toBe("undefined");
});

it("a route with a context names the package that its node lacks", async () => {
  const scene = await ServiceScene.start();
  const [shop] = await Promise.all([scene.node("shop1"), scene.node("billing1", { release: "previous" })]);
  await shop.eval("{module, _} = code:ensure_loaded(isthmus_call)");
  rmSync(join(scene.files.folder, "isthmus_call.beam"));
  const clusters = { shop: scene.cluster("shop"), billing: scene.cluster("billing") };
  const config = {
    clusters,
    routes: [{ from: "shop", to: "billing", function: PLAIN, nodes: "billing*", context: [] }],
  };

  const check = start([command, "check", "--connect", scene.configure("check", config)], { BRIDGE: "check" });
  expect([await check.ended, check.output]).toEqual([1, expect.stringContaining("needs the Mix package")]);

  const bridge = await scene.bridge("a", config);
  await served(shop, "plain");
  expect(await shop.eval("isthmus_pool:try_call(service_probe, plain, [1, metadata], 60000)")).toBe(
    "{error,{failed,undef}}",
  );
  await expect.poll(() => bridge.output).toContain("isthmus_call:run/2");
});
