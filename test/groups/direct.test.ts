import type { Bridge, BridgeOptions, GroupOptions, RemoteClusterOptions } from "@isthmus/bridge";
import type { Logger } from "@isthmus/wire";
import { afterEach, beforeEach, expect, it } from "vitest";
import { webSocket } from "../../packages/trunk/src/ws-client.ts";
import { type Beam, startBeam } from "../support/beam.ts";
import { type Epmd, freePort, startEpmd } from "../support/epmd.ts";
import { broadcast, got, member, SOON, size, startScope } from "../support/group-clusters.ts";
import { startAdapted, withPlainMessages } from "../support/open-pids.ts";

const [A1, B1] = ["a1@127.0.0.1", "b1@127.0.0.1"];

let epmd: Epmd;
let a1: Beam;
let b1: Beam;
let logged: string[];
const bridges: Bridge[] = [];

// two clusters that can reach each other: one epmd, one cookie
beforeEach(async () => {
  logged = [];
  epmd = await startEpmd();
  const start = (name: string) => startBeam({ name, cookie: "cookie_of_both", epmdPort: epmd.port });
  [a1, b1] = await Promise.all([start(A1), start(B1)]);
});
afterEach(async () => {
  await Promise.all(bridges.splice(0).map((bridge) => bridge.close()));
  await Promise.all([a1?.stop(), b1?.stop()]);
  await epmd?.stop();
});

const MIRRORS = { mirrors: [{ from: "a", to: "b", as: "{name}@{host}" }] };

async function bridge(
  name: string,
  options: Partial<BridgeOptions> = MIRRORS,
  remote: Readonly<Record<string, RemoteClusterOptions>> = {},
): Promise<Bridge> {
  const cluster = (id: string, host: string) => ({
    node: `${name}_${id}@127.0.0.1`,
    cookie: "cookie_of_both",
    listen: { host: "127.0.0.1" },
    epmd: { host: "127.0.0.1", port: epmd.port },
    hosts: [host],
  });
  const log = (_fields: unknown, message: string): void => void logged.push(message);
  const started = await startAdapted(
    {
      clusters: { a: cluster("a", A1), b: cluster("b", B1), ...remote },
      routes: [],
      ...options,
      logger: { debug: log, info: log, warn: log, error: log } as Logger,
    },
    withPlainMessages,
  );
  bridges.push(started);
  return started;
}
const nodes = (type: string) => a1.eval(`lists:member('${B1}', nodes(${type}))`);

it("a mirror leaves the connection with the real node alone, and starts to work when that is gone", async () => {
  expect(await a1.eval(`net_adm:ping('${B1}')`)).toBe("pong");
  const one = await bridge("bridge");
  await expect.poll(() => logged, SOON).toContain("node connected past the bridge");
  expect(await nodes("visible")).toBe("true");
  const direct = { cluster: "a", node: A1, to: "b", peer: B1 };
  await expect.poll(() => one.status().directConnections, SOON).toContainEqual(direct);
  expect(logged).toContain("clusters connected directly");
  await a1.eval(`erlang:disconnect_node('${B1}')`);
  await expect.poll(() => nodes("hidden"), SOON).toBe("true");
  await expect.poll(() => one.status().directConnections, SOON).toEqual([]);
});

it("a mirror takes no connection of another hidden node with its name, and follows when that ends", async () => {
  const one = await bridge("one");
  await expect.poll(() => nodes("hidden"), SOON).toBe("true");
  const mirrorOf = (owner: Bridge) => owner.router("a").mirrors.values().next().value;
  const two = await bridge("two");
  await expect.poll(() => mirrorOf(two), SOON).toBeDefined();
  expect(mirrorOf(one)!.nodes().length).toBe(1);
  await one.close();
  await expect.poll(() => mirrorOf(two)!.nodes().length, SOON).toBe(1);
  expect(logged).not.toContain("node connected past the bridge");
});

const GROUPS: readonly GroupOptions[] = [
  { from: "a", to: "b", groups: ["prices"] },
  { from: "a", to: "b", groups: ["room"], mode: "fan_out" },
];

/** A bridge in each cluster, joined by a trunk. */
async function twoSites(more: Pick<BridgeOptions, "pairs"> = {}): Promise<void> {
  const options = { groups: GROUPS, ...more };
  const [port, secret] = [await freePort(), "a secret that both sites have"];
  const open = [webSocket({ url: `ws://127.0.0.1:${port}/trunk`, environment: {} })];
  const south = { site: "south", listen: { host: "127.0.0.1", port }, sites: { north: { secret } } };
  await bridge("south", { ...options, trunk: south }, { a: { site: "north" } });
  const north = { site: "north", sites: { south: { secret, open } } };
  await bridge("north", { ...options, trunk: north }, { b: { site: "south" } });
}

it.each([
  ["one bridge", () => bridge("bridge", { groups: GROUPS })],
  ["two sites", () => twoSites()],
])(
  "members get each broadcast once over %s, whether the nodes see each other directly or not",
  async (_, start) => {
    await start();
    for (const beam of [a1, b1]) await startScope(beam);
    for (const group of ["prices", "room"]) await member(b1, `in_${group}`, group);
    const send = async (message: string): Promise<void> => {
      for (const group of ["prices", "room"]) {
        await broadcast(a1, group, message);
        await expect.poll(() => got(b1, `in_${group}`), SOON).toContain(message);
      }
    };
    const seen = async () => [await size(a1, "prices"), await size(a1, "room")];
    const direct = () =>
      bridges.flatMap((one) => one.status().directConnections.map(({ peer }) => peer)).sort();
    await expect.poll(seen, SOON).toEqual([1, 1]);
    await send("apart");
    expect(await a1.eval(`net_adm:ping('${B1}')`)).toBe("pong");
    await expect.poll(direct, SOON).toEqual([A1, B1]);
    // the member itself, and for the second group the process of the bridge, which leaves it out
    await expect.poll(seen, SOON).toEqual([1, 2]);
    await send("direct");
    await a1.eval(`erlang:disconnect_node('${B1}')`);
    await expect.poll(direct, SOON).toEqual([]);
    await expect.poll(seen, SOON).toEqual([1, 1]);
    // after it has arrived, nothing else is on its way through the bridge
    await send("apart_again");
    for (const group of ["prices", "room"])
      expect(await got(b1, `in_${group}`)).toBe("[apart,direct,apart_again]");
  },
);

it("members get each broadcast once over two sites whose mirrors are visible", async () => {
  await twoSites({ pairs: [{ clusters: ["a", "b"], trust: "full", visible: true }] });
  for (const beam of [a1, b1]) await startScope(beam);
  for (const group of ["prices", "room"]) await member(b1, `in_${group}`, group);
  const direct = () =>
    [bridges[0]!.router("b"), bridges[1]!.router("a")].map((own) => own.connected.direct.size);
  await expect.poll(direct, SOON).toEqual([1, 1]);
  await expect.poll(async () => [await size(a1, "prices"), await size(a1, "room")], SOON).toEqual([1, 2]);
  for (const group of ["prices", "room"]) {
    for (const message of ["up", "down"]) await broadcast(a1, group, message);
    await expect.poll(() => got(b1, `in_${group}`), SOON).toContain("down");
  }
  for (const group of ["prices", "room"]) expect(await got(b1, `in_${group}`)).toBe("[up,down]");
});
