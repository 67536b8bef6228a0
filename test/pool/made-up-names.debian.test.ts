// The bridges of a pool share one file, and must still get different node names. Each machine here is a set
// of namespaces with its own host name, machine ID and network card.
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { promisify } from "node:util";
import { afterAll, expect, it, onTestFinished } from "vitest";
import { startBeam } from "../support/beam.ts";
import { BridgeCommands, command } from "../support/bridge-command.ts";
import { startEpmd } from "../support/epmd.ts";
import { eventually, path } from "../support/pool-scene.ts";

const commands = new BridgeCommands();
afterAll(() => commands.stop());

const poolFile = (admin: string, discovery: (name: string) => string): string => `
pool: {}
admin: ${admin}
clusters:
  shop: { cookie: the-cookie-of-shop, discovery: ${discovery("shop")} }
  billing: { cookie: the-cookie-of-billing, discovery: ${discovery("billing")} }
routes:
  - { from: shop, to: billing, function: "lists:sum/1", nodes: "billing@*" }
`;
const byAddress = (name: string): string =>
  `{ strategy: dns-poll, config: { query: 127.0.0.1, node_basename: ${name} } }`;

const GATEWAY = { host: "gateway.example.com", id: "1".repeat(32), mac: "02:00:00:00:00:01" };

async function onMachine({ host, id, mac }: typeof GATEWAY, line: string): Promise<string> {
  const script = `
    hostname ${host}
    mount -t tmpfs none /etc
    echo ${id} > /etc/machine-id
    ip link add eth0 address ${mac} type veth peer name other
    ip link set other addrgenmode none
    ip address add 10.0.0.5/24 dev eth0
    ip link set other up
    ip link set eth0 up
    until ip link show eth0 | grep -q "state UP"; do sleep 0.05; done
    ${line}`;
  const env = { PATH: process.env["PATH"] };
  return (await promisify(execFile)("unshare", ["-nmu", "sh", "-ec", script], { env })).stdout;
}

it("keeps its name over a restart, and differs from machines with the same host name", async () => {
  const file = commands.write("names.yaml", poolFile("{}", byAddress));
  const machines = [
    GATEWAY,
    GATEWAY,
    { ...GATEWAY, id: "2".repeat(32) },
    { ...GATEWAY, mac: "02:00:00:00:00:02" },
    { ...GATEWAY, id: "" },
  ];

  const outputs = await Promise.all(
    machines.map((machine) => onMachine(machine, `${process.execPath} ${command} check ${file}`)),
  );
  const [first, ...rest] = outputs.map((text) => /isthmus_shop_gateway_4390_\w+/.exec(text)![0]);
  expect(rest[0]).toBe(first);
  expect(new Set(rest).size).toBe(rest.length);
});

it.each([
  ["HOSTNAME=localhost", "gateway.example.com"],
  ["HOSTNAME=chosen.example.com", "chosen.example.com"],
])("the unit reads the host name when it starts, with the environment %j", async (variables, expected) => {
  const unit = readFileSync(path("deploy/systemd/isthmus@.service"), "utf8");
  const line = /^ExecStart=(.*)/m
    .exec(unit)![1]!
    .replaceAll("$$", "$")
    .replaceAll("%H", "localhost")
    .replace("/usr/local/bin/isthmus run /etc/isthmus/pool.yaml", "printenv HOSTNAME");

  expect(await onMachine(GATEWAY, `${variables} ${line}`)).toBe(`${expected}\n`);
});

it.each([
  ["long names", 29, "127.0.0.1", byAddress],
  ["short names", 25, "localhost", (name: string) => `{ hosts: [${name}@localhost] }`],
  [
    "short names that only discovery knows",
    29,
    "localhost",
    (name: string) => `{ strategy: custom, config: { command: [echo, ${name}@localhost] } }`,
  ],
] as const)("two bridges with one file serve nodes with %s", async (_kind, otp, host, discovery) => {
  const epmd = await startEpmd();
  onTestFinished(() => epmd.stop());
  const node = async (name: string) => {
    const beam = await startBeam({
      name: `${name}@${host}`,
      cookie: `the-cookie-of-${name}`,
      epmdPort: epmd.port,
      shortNames: host === "localhost",
      otp,
    });
    onTestFinished(() => beam.kill());
    return beam;
  };
  const [shop] = await Promise.all([node("shop"), node("billing")]);

  const file = commands.write("pool.yaml", poolFile("{ listen: { port: 0 } }", discovery));
  const env = { ERL_EPMD_PORT: String(epmd.port) };
  onTestFinished(() => commands.kill());
  await Promise.all([1, 2].map(async () => (await commands.runFile(file, env)).ready()));

  await eventually(shop, "[erpc:call(Bridge, lists, sum, [[1, 2]]) || Bridge <- nodes(hidden)]", "[3,3]");
});
