import type { Bridge } from "@isthmus/bridge";
import { staticResolver } from "@isthmus/epmd-client";
import type { Logger } from "@isthmus/wire";
import { afterEach, expect, it } from "vitest";
import { canListenOn } from "../support/addresses.ts";
import { startBeam } from "../support/beam.ts";
import { freePort, startEpmd } from "../support/epmd.ts";
import { connectRaw } from "../support/raw-peer.ts";
import { startRiskyBridge } from "../support/risky-bridges.ts";
import { startTwoClusters, until } from "../support/two-clusters.ts";

const hasMoreLoopback = await canListenOn("127.0.0.3");

const stops: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const stop of stops.splice(0).reverse()) await stop();
});

const mirrored = (bridge: Bridge, count: number) =>
  until(
    () => bridge.status().mirrors.filter(({ port }) => port !== undefined).length === count,
    `there are ${count} mirrors`,
  );

it.runIf(hasMoreLoopback)("mirrors in a cluster without epmd connect by themselves", async () => {
  const epmd = await startEpmd();
  stops.push(() => epmd.stop());
  // the one port of all nodes, each at its own address
  const port = await freePort();
  const args = ["-erl_epmd_port", String(port)];
  const a = await startBeam({ name: "a1@127.0.0.1", cookie: "ca", epmdPort: 1, args });
  stops.push(() => a.stop());
  const b = await startBeam({ name: "b1@127.0.0.1", cookie: "cb", epmdPort: epmd.port });
  stops.push(() => b.stop());
  const bridge = await startRiskyBridge({
    clusters: {
      a: {
        node: "bridge@127.0.0.3",
        cookie: "ca",
        listen: { host: "127.0.0.3", port },
        epmd: false,
        resolver: staticResolver({ "a1@127.0.0.1": { port } }),
        hosts: ["a1@127.0.0.1"],
      },
      b: {
        node: "bridge@127.0.0.1",
        cookie: "cb",
        listen: { host: "127.0.0.1" },
        epmd: { host: "127.0.0.1", port: epmd.port },
        hosts: ["b1@127.0.0.1"],
      },
    },
    routes: [],
    mirrors: [
      { from: "a", to: "b" },
      { from: "b", to: "a" },
    ],
    policy: [{ action: "allow", names: ["orders"] }],
  });
  stops.push(() => bridge.close());
  for (const beam of [a, b]) await beam.eval("isthmus_probe:orders(orders)");
  await mirrored(bridge, 2);
  const connected = () =>
    until(async () => (await a.eval("nodes(hidden)")).includes("b1@127.0.0.3"), "the mirror is connected");
  await connected();
  expect(await a.eval("gen_server:call({orders, 'b1@127.0.0.3'}, {add, 1, 2})")).toBe("3");
  expect(await b.eval("gen_server:call({orders, 'a1@127.0.0.1'}, {add, 1, 2})")).toBe("3");
  await a.eval("erlang:disconnect_node('b1@127.0.0.3')");
  await connected();
  expect(await a.eval("gen_server:call({orders, 'b1@127.0.0.3'}, {add, 1, 2})")).toBe("3");
});

it("a node that allows only the bridge is named in log and status until it allows the mirror", async () => {
  const lines: string[] = [];
  const log = (fields: object, message: string) => lines.push(`${message} ${JSON.stringify(fields)}`);
  const logger = { debug: log, info: log, warn: log, error: log } as unknown as Logger;
  const clusters = await startTwoClusters({
    otpA: 25,
    otpB: 25,
    bridge: { logger, mirrors: [{ from: "a", to: "b" }] },
  });
  stops.push(() => clusters.stop());
  await clusters.a.eval("isthmus_probe:orders(orders), net_kernel:allow(['bridge@127.0.0.1'])");
  await mirrored(clusters.bridge, 1);
  const call = () => clusters.b.eval("catch gen_server:call({orders, 'bridge@127.0.0.1'}, {add, 1, 2})");
  expect(await call()).toContain("nodedown");
  expect(lines.filter((line) => line.startsWith("connection not allowed")).join()).toContain(
    "Allow this name on that node with net_kernel:allow/1.",
  );
  const missing = () => clusters.bridge.status().mirrors[0]!.missing;
  expect(missing()).toEqual([{ node: "a1@127.0.0.1", error: "HANDSHAKE_NOT_ALLOWED" }]);
  await clusters.a.eval("net_kernel:allow(['b1@127.0.0.1'])");
  expect(await call()).toBe("3");
  expect(missing()).toEqual([]);
});

it("a mirror replaces a connection with its name that a bridge has left", async () => {
  const pairs = [{ clusters: ["a", "b"], trust: "full" }] as const;
  const clusters = await startTwoClusters({ otpA: 25, otpB: 25, routes: [], bridge: { pairs } });
  stops.push(() => clusters.stop());
  await clusters.bridge.close();
  const epmdPort = Number(await clusters.a.eval('list_to_integer(os:getenv("ERL_EPMD_PORT"))'));
  const creation = Number(await clusters.b.eval("erlang:system_info(creation)"));
  const named = { name: "b1@127.0.0.1", peer: "a1@127.0.0.1", cookie: "cookie_of_a", epmdPort };
  const left = await connectRaw({ ...named, creation });
  await clusters.restartBridge();
  // the bridge asks whether it still answers
  await left.take((frame) => frame.includes("is_auth"));
  await left.closed;
  const ping = () => clusters.a.eval("net_adm:ping('b1@127.0.0.1')");
  await until(async () => (await ping()) === "pong", "the mirror is back");
});
