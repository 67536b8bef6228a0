// Two sites on a line that is slow, distant and changing. One node floods it all the time, and another must
// lose nothing.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import {
  describeNetwork,
  type Network,
  type NetworkHost,
  startNetwork,
} from "../support/network-namespaces.ts";
import { requireOtp } from "../support/peers.ts";
import { BridgeProgram, Program } from "./program.ts";

const RELAY = fileURLToPath(new URL("delaying-relay.mjs", import.meta.url));
const SECRET = "a-secret-that-the-two-sites-share";
/** The listening site also has an IPv6 address, to which there is no route. */
const HOSTS = "127.0.0.1 localhost\n10.77.0.12 south.test\n2001:db8::12 south.test\n";

async function started<T extends Program>(program: T): Promise<T> {
  await program.start();
  return program;
}

function node(host: NetworkHost, name: string, cluster: string): Promise<Program> {
  const { erl, ebin } = requireOtp();
  const args = [
    "-noinput",
    "-name",
    `${name}@${host.address}`,
    "-setcookie",
    `cookie-of-${cluster}`,
    "+sbwt",
    "none",
    "-start_epmd",
    "false",
    "-pa",
    ebin,
    "-s",
    "isthmus_line",
    name,
    `bridge@${host.address}`,
  ];
  return started(new Program({ title: name, host, command: erl, args, up: "started" }));
}

describeNetwork("a trunk on a real line", () => {
  let folder: string;
  let network: Network | undefined;
  let north: NetworkHost;
  let south: NetworkHost;
  let programs: Record<"relay" | "dialing" | "server" | "light", Program>;

  const limit = (megabits: number) =>
    north.run(
      "tc",
      ...`qdisc replace dev eth0 root tbf rate ${megabits}mbit burst 64k latency 50ms`.split(" "),
    );
  const drop = (rule: string) =>
    south.run("nft", `table ip line { chain in { type filter hook input priority 0; ${rule} drop; }; }`);
  const answers = async (count: number): Promise<void> => {
    const wanted = programs.light.printed("answered") + count;
    await expect.poll(() => programs.light.printed("answered")).toBeGreaterThanOrEqual(wanted);
  };
  const castsInTenSeconds = async (): Promise<number> => {
    const before = programs.server.printed("cast");
    await sleep(10_000);
    return programs.server.printed("cast") - before;
  };

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "isthmus-line-"));
    network = await startNetwork({ hosts: 2, files: { "/etc/hosts": HOSTS } });
    [north, south] = network.hosts as [NetworkHost, NetworkHost];
    for (const host of network.hosts) await host.start("epmd", requireOtp().epmd, []);
    await north.run("ip", "-6", "address", "flush", "dev", "eth0");
    // Each connection loses its first packet, and so takes a second to open.
    await south.run("nft", "table ip line { set seen { type inet_service; flags dynamic; }; }");
    await drop("tcp dport 8443 tcp sport != @seen add @seen { tcp sport }");
    await limit(20);
    const args = [RELAY, "8443", "8444"];
    const relay = await started(
      new Program({ title: "relay", host: south, command: process.execPath, args, up: "started" }),
    );
    const server = await node(south, "server", "billing");
    await started(
      new BridgeProgram("south", south, join(folder, "south.yaml"), [
        `clusters: { billing: { node: bridge@${south.address}, cookie: cookie-of-billing }, shop: { site: north } }`,
        `routes: [{ from: shop, to: billing, name: orders, nodes: [server@${south.address}] }]`,
        `trunk: { site: south, listen: { port: 8444 }, sites: { north: { secret: ${SECRET} } } }`,
      ]),
    );
    const dialing = await started(
      new BridgeProgram("north", north, join(folder, "north.yaml"), [
        `clusters: { shop: { node: bridge@${north.address}, cookie: cookie-of-shop }, billing: { site: south } }`,
        "routes: [{ from: shop, to: billing, name: orders }]",
        `trunk: { site: north, sites: { south: { connect: "ws://south.test:8443/trunk", proxy: false, secret: ${SECRET} } } }`,
      ]),
    );
    programs = { relay, dialing, server, light: await node(north, "light", "shop") };
    await node(north, "heavy", "shop");
  });

  afterEach(() => {
    expect(programs.light.output).not.toContain("failed");
    expect([programs.server.printed("reordered"), programs.dialing.printed("trunk lost")]).toEqual([0, 0]);
  });

  afterAll(async () => {
    await network?.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  it("keeps its throughput when the round trip grows", async () => {
    const before = await castsInTenSeconds();
    programs.relay.signal("SIGUSR2");
    await sleep(15_000);
    const ratio = (await castsInTenSeconds()) / before;
    process.stdout.write(`The longer line carries ${ratio.toFixed(2)} of the shorter one's throughput.\n`);
    expect(ratio).toBeGreaterThan(0.6);
  });

  it.each([1, 5])("holds back only the heavy sender at %i Mbit/s, and names its node", async (megabits) => {
    const nodesIn = (message: string): string[] => {
      const lines = programs.dialing.output.split("\n").filter((line) => line.includes(`"msg":"${message}"`));
      return [...new Set(lines.map((line) => JSON.parse(line).node))];
    };
    const heavy = `heavy@${north.address}`;
    await limit(megabits);
    await answers(8);
    await expect.poll(() => nodesIn("node paused")).toEqual([heavy]);

    // A line that suddenly gets slower can stall for seconds, and a full lane then drops its messages.
    if (programs.server.printed("missed some") > 0) expect(nodesIn("signal dropped")).toEqual([heavy]);
    expect(nodesIn("signal dropped").filter((name) => name !== heavy)).toEqual([]);
  });

  it("replaces a connection that a NAT gateway has forgotten", async () => {
    const [, port] = /:(\d+)/.exec(await north.run("ss", "-Htn", "state", "established", "dport = :8443"))!;
    await drop(`tcp sport ${port}`);
    await answers(5);
    expect(programs.dialing.output).toContain("so a new one replaces it");
  });

  it("survives an outage", async () => {
    await network!.partition([north], [south]);
    await sleep(15_000);
    await network!.heal();
    await answers(5);
  });
});
