// No message and no configuration file ends a bridge that has the heap of the shipped 512 MiB container.
import { afterAll, beforeAll, expect, it } from "vitest";
import { BridgeCommands, type RunningBridge } from "../support/bridge-command.ts";
import { freePort } from "../support/epmd.ts";
import { needsOtp } from "../support/peers.ts";
import { BRIDGE, Ends, type RealCluster, startCluster } from "../support/two-bridges.ts";
import { until } from "../support/until.ts";

const SMALL_HEAP = { NODE_OPTIONS: "--max-old-space-size=256" };
const ends = new Ends();
const commands = ends.add(new BridgeCommands(), (one) => one.stop());
let shop: RealCluster, billing: RealCluster;
let bridge: RunningBridge;
let file: string;

const own = ({ name, epmd, beam }: RealCluster): string =>
  `  ${name}: { node: bridge@127.0.0.1, cookie: cookie_of_${name}, listen: { host: 127.0.0.1 }, epmd: { port: ${epmd.port} }, discovery: { hosts: [${beam.node}] } }`;
const common = (site: string, rest: string): string => `admin: { listen: { port: 0 } }
groups: [{ from: shop, to: billing, groups: news }]
trunk: { site: ${site}, ${rest} }
`;
const callsWork = () =>
  until(
    async () => (await shop.beam.eval(`catch gen_server:call({orders, ${BRIDGE}}, {add, 1, 2})`)) === "3",
    "a call works",
  );

// Each cluster has its own site, so that a bridge reads the `pg` messages of one release and of the other
// bridge.
beforeAll(async () => {
  [shop, billing] = await Promise.all([
    startCluster(ends, "shop", { otp: 25 }),
    startCluster(ends, "billing", { otp: 29 }),
  ]);
  const [port, secret] = [await freePort(), "secret: 0123456789abcdef0123"];
  const south = `clusters:\n${own(billing)}\n  shop: { site: north }
routes: [{ from: shop, to: billing, name: orders, node: ${billing.beam.node} }]
${common("south", `listen: { host: 127.0.0.1, port: ${port} }, sites: { north: { ${secret} } }`)}`;
  file = `clusters:\n${own(shop)}\n  billing: { site: south }
routes: [{ from: shop, to: billing, name: orders }]
${common("north", `sites: { south: { ${secret}, connect: "ws://127.0.0.1:${port}/trunk" } }`)}`;
  await commands.run("south.yaml", south, SMALL_HEAP);
  bridge = await commands.run("north.yaml", file, SMALL_HEAP);
  await callsWork();
});
afterAll(() => ends.run());

it.for([
  [25, () => shop, "{join, Scope, news, Pids}"],
  [29, () => billing, "{'$gen_cast', {local_data, Scope, 1, #{other => Pids}}}"],
])("a pg message of OTP %i with millions of members", async ([otp, cluster, message], context) => {
  needsOtp(context, otp);
  const { beam } = cluster();
  await beam.eval("{ok, Scope} = pg:start(pg), ok");
  const peers =
    "[Peer || {process, Peer} <- element(2, process_info(Scope, monitors)), node(Peer) =/= node()]";
  await expect.poll(() => beam.eval(`length(${peers})`)).toBe("1");
  await beam.eval(`(fun(Pids) -> hd(${peers}) ! ${message}, ok end)(lists:duplicate(4000000, self()))`);
  // The bridge answers a monitor only once it has read the message.
  await beam.eval(
    `(fun(R) -> receive {'DOWN', R, _, _, noproc} -> ok end end)(begin timer:sleep(100), monitor(process, {isthmus_barrier, ${BRIDGE}}) end)`,
  );
  await callsWork();
});

const numbered = (count: number, item: (i: number) => string): string =>
  Array.from({ length: count }, (_, i) => item(i)).join();

it.each([
  [
    "the most functions that a file can list",
    `policy: [{ action: allow, from: shop, to: billing, rpc: [${numbered(29_900, (i) => `m:f${i}/1`)}] }]`,
    "configuration reloaded",
  ],
  ["the most problems that a file can have", `policy: [${numbered(29_900, () => "{}")}]`, "29900 problems"],
  [
    "too many rules",
    `x-rule: &rule { action: deny, pid: true }\npolicy: [${"*rule,".repeat(30_000)}]`,
    "which is the limit",
  ],
])("a reload with %s", async (_, more, outcome) => {
  const before = bridge.output.length;
  commands.writeAsGiven("north.yaml", `${file}${more}\n`);
  bridge.signal("SIGHUP");
  await until(
    () => /configuration (not )?reloaded|out of memory/.test(bridge.output.slice(before)),
    "the reload has ended",
    170_000,
  );
  expect(bridge.output.slice(before)).toContain(outcome);
  await callsWork();
});
