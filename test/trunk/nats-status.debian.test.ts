// What `isthmus status` says at the listening site when a real NATS server refuses that site.
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { BridgeCommands, command, type RunningBridge, start } from "../support/bridge-command.ts";
import { freePort } from "../support/epmd.ts";
import { type Nats, type NatsUser, startNats } from "../support/nats.ts";
import { SECRET } from "../support/sites.ts";

const NORTH = { user: "north", password: "s3cret-of-north" };
const SOUTH = { user: "south", password: "s3cret-of-south" };
const patiently = { timeout: 60_000, interval: 200 };

let commands: BridgeCommands;
let server: Nats;
beforeEach(() => {
  commands = new BridgeCommands();
});
afterEach(() => Promise.all([commands.stop(), server.stop()]));

async function run(site: "north" | "south"): Promise<RunningBridge> {
  const own = `{ node: bridge@127.0.0.1, cookie: the-cookie-at-${site}, listen: { host: 127.0.0.1 }, epmd: { port: ${await freePort()}, register: false } }`;
  const { user, password } = site === "north" ? NORTH : SOUTH;
  const [shop, billing, nodes, peer, connect] =
    site === "north"
      ? [own, "{ site: south }", "", "south", `connect: "${server.url}"`]
      : ["{ site: north }", own, "node: billing1@127.0.0.1", "north", ""];
  return await commands.run(
    `${site}.yaml`,
    `admin: { listen: { port: 0 } }
clusters: { shop: ${shop}, billing: ${billing} }
routes: [{ from: shop, to: billing, name: orders, ${nodes} }]
trunk:
  site: ${site}
  nats: { servers: "${server.url}", user: ${user}, password: ${password} }
  sites: { ${peer}: { secret: ${SECRET}, ${connect} } }`,
  );
}

async function trunkOf(bridge: RunningBridge) {
  return JSON.parse((await bridge.get("/status")).text).bridge.sites[0];
}

async function printedStatus({ url }: RunningBridge): Promise<string> {
  const status = start([command, "status", "--url", url]);
  await status.ended;
  return status.output.replace(/\s+/g, " ");
}

async function restartWith(south: NatsUser): Promise<void> {
  await server.kill();
  await server.start({ users: [NORTH, south] });
}

it("names a refused login, until the login works", async () => {
  server = await startNats({ users: [NORTH, { ...SOUTH, password: "another" }] });
  const south = await run("south");
  // The admin server can answer before the bridge has tried to log in.
  const status = await vi.waitFor(async () => {
    const printed = await printedStatus(south);
    expect(printed).toContain("Check the NATS user and password");
    return printed;
  }, patiently);
  expect(status).not.toContain("s3cret");

  await restartWith(SOUTH);
  await expect.poll(async () => (await trunkOf(south)).lastReason, patiently).toBeUndefined();
});

it("does not blame the other site if the password changes later", async () => {
  server = await startNats({ users: [NORTH, SOUTH] });
  const [south] = await Promise.all([run("south"), run("north")]);
  await expect.poll(() => trunkOf(south), patiently).toMatchObject({ state: "up" });

  await restartWith({ ...SOUTH, password: "another" });
  await expect
    .poll(async () => (await trunkOf(south)).lastReason?.message, patiently)
    .toMatch(/refused the login/);
  const status = await printedStatus(south);
  expect(status).toContain("Check the NATS user and password");

  // The other site counts as unreachable once it has missed the bridge's pings.
  await expect
    .poll(() => printedStatus(south), { ...patiently, interval: 1000 })
    .toContain("cannot use NATS");
  expect(await printedStatus(south)).not.toContain("does not answer");
});

it.each(["subscribe", "publish"])("names a subject to which the site may not %s", async (operation) => {
  server = await startNats({ users: [NORTH, { ...SOUTH, [operation]: ["other"] }] });
  const [south] = await Promise.all([run("south"), run("north")]);
  await expect
    .poll(async () => (await trunkOf(south)).lastReason, patiently)
    .toEqual({ code: "TRUNK_DENIED", message: expect.stringContaining(`${operation} to isthmus.trunk.`) });
});
