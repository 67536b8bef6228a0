// `isthmus check --connect` against real nodes, a running site and a real lease service.
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { acceptingRisks } from "../../../../test/support/accepted-risks.ts";
import { type Beam, startBeam } from "../../../../test/support/beam.ts";
import { startConsul } from "../../../../test/support/consul.ts";
import { type Epmd, freePort, startEpmd } from "../../../../test/support/epmd.ts";
import { startNats } from "../../../../test/support/nats.ts";
import { answerTo, NameServer } from "../../../strategies/test/dns/name-server.ts";
import { isthmus, start } from "./support/isthmus.ts";

const [ONE, TWO] = ["billing1@127.0.0.1", "billing2@127.0.0.1"];
const CLUSTERS = `clusters:
  shop: { node: to_billing@127.0.0.1, cookie: shop_biscuit }
  billing: { node: to_shop@127.0.0.1, cookie: biscuit, discovery: { hosts: [${ONE}, ${TWO}] } }
`;
let folder: string;
let epmd: Epmd;
let beams: Beam[] = [];
let env: Record<string, string>;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "isthmus-connect-"));
  epmd = await startEpmd();
  env = { ERL_EPMD_PORT: String(epmd.port) };
  const elixir = execFileSync("elixir", ["-e", "IO.write(:code.lib_dir(:elixir))"], { encoding: "utf8" });
  const node = (name: string, args: string[]) =>
    startBeam({ name, args, cookie: "biscuit", epmdPort: epmd.port });
  // Only the second node has Elixir.
  beams = await Promise.all([node(ONE, []), node(TWO, ["-pa", `${elixir}/ebin`])]);
  await beams[1]!.eval(`true = net_kernel:connect_node('${ONE}'), ok = global:sync(),
    yes = global:register_name(ledger, self()),
    {ok, _} = 'Elixir.Registry':start_link([{keys, unique}, {name, 'Elixir.Billing.Registry'}]),
    {ok, _} = 'Elixir.Registry':register('Elixir.Billing.Registry', <<"rates">>, nil)`);
});
afterAll(async () => {
  await Promise.all(beams.map((beam) => beam.stop()));
  await epmd?.stop();
  rmSync(folder, { recursive: true, force: true });
});

function write(name: string, text: string): string {
  writeFileSync(join(folder, name), acceptingRisks(text), { mode: 0o600 });
  return join(folder, name);
}
const check = (text: string) => isthmus(["check", "--connect", write("checked.yaml", text)], env);
const routes = (...entries: string[]) =>
  `${CLUSTERS}routes:\n${entries.map((entry) => `  - { from: shop, to: billing, ${entry} }\n`).join("")}`;

it("names an entry that fails in a list of hosts, and still checks the others", async () => {
  const dns = await NameServer.start((query) => [answerTo(query, { flags: 3 })]);
  onTestFinished(() => dns.stop());
  const config = `query: "127.0.0.1,biling.test", node_basename: billing1, servers: ["127.0.0.1:${dns.address.port}"]`;

  const { status, stdout } = await check(
    CLUSTERS.replace(/hosts: \[.*\]/, `strategy: dns-poll, config: { ${config} }`),
  );
  expect(stdout).toContain(`billing: ${ONE}: connected`);
  expect(stdout).toContain("billing: biling.test: The name biling.test does not exist.");
  expect(status).toBe(1);
});

it("finds functions, and names in global and in a Registry", async () => {
  const { status, stdout, stderr } = await check(
    `${routes(
      'function: "lists:max/1", nodes: "billing*", ready: Billing.Registry',
      `function: "String.up*", node: ${TWO}`,
      'name: "{:global, :ledger}", as: ledger, nodes: "billing*"',
      `name: '{:via, Registry, {Billing.Registry, "rates"}}', as: rates, nodes: "billing*"`,
    )}policy:
  - { action: deny, to: billing, rpc: "gone:long_ago/0" }
  - { action: allow, to: billing, rpc: "lists:sum/1", nodes: "billing*" }
`,
  );
  expect(stdout + stderr).toContain(`
routes
  shop -> billing lists:max/1: exists on ${ONE}, ${TWO}
  shop -> billing lists:max/1, ready: Billing.Registry: runs on ${TWO}
  shop -> billing String.up*: exists on ${TWO}
  shop -> billing {:global, :ledger}: runs on ${TWO}
  shop -> billing {:via, Registry, {Billing.Registry, "rates"}}: runs on ${TWO}
  policy[1] lists:sum/1: exists on ${ONE}, ${TWO}
`);
  expect(status).toBe(0);
});

it.each([
  ['function: "listz:max/1", nodes: "billing*"', "The module listz does not exist. Did you mean lists?"],
  ['function: "lists:max/3", nodes: "billing*"', "The module exports max/1."],
  ['function: "lists:revrse/1", nodes: "billing*"', "Did you mean reverse?"],
  ['function: String.upcase/1, nodes: "billing*"', `there is no such function on ${ONE}.`],
  ['function: "lists:max/1", nodes: "billing*", ready: Billing.Registy', "Did you mean Billing.Registry?"],
  [
    'function: "lists:max/1", nodes: ["billing*", "biling*"]',
    'routes[0].nodes: "biling*" matches no node of billing.',
  ],
  [`name: String, node: ${TWO}`, 'name key with function: "String.*".'],
  [
    `name: "{:global, :ledger}", as: ledger, node: ${ONE}`,
    `The process runs on ${TWO}, which is not one of the route's nodes.`,
  ],
  [
    `name: '{:via, Registry, {Billing.Other, 1}}', as: other, node: ${TWO}`,
    "Check that the route's registry is running.",
  ],
])("fails for the route %s", async (route, said) => {
  const { status, stdout, stderr } = await check(routes(route));
  expect(stdout + stderr).toContain(said);
  expect(status).toBe(1);
});

it("finds a Phoenix.PubSub by its worker, and fails unless both clusters run it", async () => {
  const shop = await startBeam({ name: "shop1@127.0.0.1", cookie: "shop_biscuit", epmdPort: epmd.port });
  beams.push(shop);
  const clusters = CLUSTERS.replace("shop_biscuit", `shop_biscuit, discovery: { hosts: [shop1@127.0.0.1] }`);
  const startPubSub = (beam: Beam) =>
    beam.eval(`{ok, _} = pg:start('Elixir.Phoenix.PubSub'),
    register('Elixir.Shop.PubSub.Adapter', spawn(timer, sleep, [infinity]))`);
  const entry = (name: string) =>
    `${clusters}groups: [{ from: shop, to: billing, phoenix_pubsub: ${name}, topics: ["*"] }]\n`;
  await startPubSub(beams[0]!);
  const half = await check(entry("Shop.PubSub"));
  expect(half.stdout).toContain("Add the child {Phoenix.PubSub, name: Shop.PubSub} to shop");
  expect(half.status).toBe(1);

  await startPubSub(shop);
  const [right, wrong] = [await check(entry("Shop.PubSub")), await check(entry("Shop.Pubsub"))];
  expect(right.stdout).toContain(`shop -> billing Shop.PubSub in billing: runs on ${ONE}`);
  expect(wrong.stdout + wrong.stderr).toContain("Did you mean Shop.PubSub?");
  expect(wrong.stdout).toMatch(/failed, because --connect found the problems above.\n$/);
  expect([right.status, wrong.status]).toEqual([0, 1]);
});

it("only warns about a rule's condition that matches no node", async () => {
  const { status, stdout } = await check(
    `${CLUSTERS}policy: [{ action: deny, to: billing, to_nodes: "biling*" }]\n`,
  );
  expect(stdout).toContain('warning: policy[0].to_nodes: "biling*" matches no node of billing.');
  expect(status).toBe(0);
});

it("warns about a node that cannot call through a pool, because discovery does not find it", async () => {
  const { stdout } = await check(
    `pool: {}\n${CLUSTERS.replace(`, ${TWO}`, "")}routes: [{ from: billing, to: shop, name: orders, nodes: "shop*" }]\n`,
  );
  expect(stdout).toContain(`warning: ${TWO} cannot call through the pool`);
});

it("tries the lease service without taking the lease", async () => {
  const consul = await startConsul();
  onTestFinished(() => consul.stop());
  const lease = (url: string) =>
    check(
      `${CLUSTERS}high_availability: { lease: consul, name: one, url: "${url}", token: "${consul.token}" }\n`,
    );
  expect(await lease(consul.url)).toMatchObject({
    status: 0,
    stdout: expect.stringContaining("lease\n  one (consul): the service answers"),
  });
  const headers = { "X-Consul-Token": consul.token };
  expect((await fetch(`${consul.url}/v1/kv/isthmus/lease/one`, { headers })).status).toBe(404);
  expect((await lease(`http://127.0.0.1:${await freePort()}`)).status).toBe(1);
});

it.each(["WebSocket", "NATS"])("tests a site over %s without disturbing its running trunk", async (way) => {
  const secret = "0123456789abcdef0123456789abcdef";
  const port = await freePort();
  const nats = way === "NATS" ? await startNats({ token: "biscuit" }) : undefined;
  onTestFinished(() => nats?.stop());
  const overNats = `nats: { servers: "${nats?.url}", token: biscuit }`;
  const north = (given: string) => `clusters:
  shop: { node: to_billing@127.0.0.1, cookie: shop_biscuit }
  billing: { site: south }
trunk:
  site: north
  ${nats ? overNats : ""}
  sites: { south: { connect: "${nats?.url ?? `ws://127.0.0.1:${port}/trunk`}", secret: "${given}" } }
`;
  const run = (name: string, text: string) => {
    const bridge = start(["run", write(name, text)], env);
    onTestFinished(async () => {
      bridge.child.kill();
      await bridge.ended;
    });
    return bridge;
  };
  if (nats === undefined) expect((await check(north(secret))).stdout).toContain("(TRUNK_UNREACHABLE)");
  const south = run(
    "south.yaml",
    `clusters:
  billing: { node: to_shop@127.0.0.1, cookie: biscuit }
  shop: { site: north }
trunk:
  site: south
  ${nats ? overNats : `listen: { host: 127.0.0.1, port: ${port} }`}
  sites: { north: { secret: "${secret}" } }
`,
  );
  const running = run("north.yaml", north(secret));
  await running.printed("trunk up");
  expect(await check(north(secret))).toMatchObject({
    status: 0,
    stdout: expect.stringContaining("connected, and the site accepts this bridge's credentials"),
  });
  expect(await check(north("f".repeat(32)))).toMatchObject({
    status: 1,
    stdout: expect.stringContaining("(TRUNK_AUTHENTICATION)"),
  });
  south.child.kill();
  expect((await south.ended).stdout.match(/trunk up/g)).toHaveLength(1);
});
