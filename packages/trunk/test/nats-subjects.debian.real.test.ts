import { readFileSync } from "node:fs";
import { afterEach, describe, expect, it } from "vitest";
import { Ledger } from "../../../test/support/ledger.ts";
import { TrunkAcceptor } from "../src/acceptor.ts";
import { dialTrunk } from "../src/dial.ts";
import type { TrunkLink } from "../src/link.ts";
import { natsDialer } from "../src/nats-dialer.ts";
import { startNatsListener } from "../src/nats-listener.ts";
import { CONNECTION_ID_BYTES, FRAME, HEADER_BYTES } from "../src/protocol.ts";
import { NatsWithRights, type Rights } from "./nats-rights.ts";

const SECRET = "a secret that both sites have";
const BILLING = "shop billing";
const STOCK = "shop stock";
const backoff = { firstMs: 5, maxMs: 100 };

const ends: (() => unknown)[] = [];
afterEach(async () => {
  for (const end of ends.splice(0).reverse()) await end();
});

/** A site's NATS permissions, including the subjects that it is denied. */
const rights = (site: string, not: { publish?: string[]; subscribe?: string[] } = {}): Rights => ({
  publish: { allow: [`isthmus.trunk.${site}.>`], deny: not.publish ?? [] },
  subscribe: { allow: [`isthmus.trunk.*.${site}.>`], deny: not.subscribe ?? [] },
});
const BOTH = { north: rights("north"), south: rights("south") };

interface Ends {
  readonly north: { readonly link: TrunkLink; readonly ledger: Ledger };
  readonly south: { readonly link: TrunkLink; readonly ledger: Ledger };
}

async function server(users: Readonly<Record<string, Rights>> | string): Promise<NatsWithRights> {
  const one = await NatsWithRights.start(users);
  ends.push(() => one.stop());
  return one;
}

/** Two sites with these links, over NATS connections that the server can deny individually. */
async function twoSites(
  nats: Pick<NatsWithRights, "as">,
  ...links: readonly string[]
): Promise<readonly Ends[]> {
  const acceptor = new TrunkAcceptor({ site: "south" });
  ends.push(() => acceptor.close());
  // Makes a handshake time out quickly when its answer is denied.
  const limits = { handshakeMs: 1000 };
  const accepted = links.map((link) => {
    const ledger = new Ledger();
    const { onSession } = ledger;
    return { ledger, link: acceptor.accept({ peer: "north", link, secret: SECRET, onSession, limits }) };
  });
  const listener = await startNatsListener({ ...nats.as("south"), acceptor, backoff });
  ends.push(() => listener.close());
  return links.map((link, i) => {
    const ledger = new Ledger();
    const { onSession, logger } = ledger;
    const pair = { site: "north", peer: "south" };
    const dialed = dialTrunk({
      ...pair,
      link,
      secret: SECRET,
      onSession,
      logger,
      backoff,
      limits,
      open: natsDialer({ ...nats.as("north"), ...pair }),
    });
    ends.push(() => dialed.close());
    return { north: { ledger, link: dialed }, south: accepted[i]! };
  });
}

const up = async ({ north, south }: Ends): Promise<void> => {
  for (const { link, ledger } of [north, south])
    await ledger.until(() => link.state === "up", "never up", 60_000);
};

async function exchange({ north, south }: Ends, count = 50): Promise<void> {
  for (let i = 0; i < count; i++) for (const { ledger } of [north, south]) ledger.send(i);
  await Promise.all([south.ledger.caughtUp(north.ledger), north.ledger.caughtUp(south.ledger)]);
  expect([...north.ledger.faults, ...south.ledger.faults]).toEqual([]);
}

describe("subjects of a trunk over NATS", () => {
  it("each link has its own subjects, so permission to watch one link reveals no other", async () => {
    const watcher: Rights = {
      publish: { deny: [">"] },
      subscribe: { allow: ["isthmus.trunk.north.south.data.shop.billing"] },
    };
    const nats = await server({ ...BOTH, watcher });
    const client = await nats.client("watcher");
    ends.push(() => client.close());
    let seen = "";
    client.subscribe("isthmus.trunk.north.south.data.shop.billing", {
      callback: (_error, { data }) => {
        if (data[CONNECTION_ID_BYTES] === FRAME.DATA)
          seen += Buffer.from(data.subarray(CONNECTION_ID_BYTES + HEADER_BYTES)).toString();
      },
    });
    const refused: string[] = [];
    for (const subject of ["isthmus.trunk.north.south.data.shop.stock", "isthmus.trunk.>"])
      client.subscribe(subject, { callback: (error) => void refused.push(String(error?.name)) });
    await client.flush();
    expect(refused).toEqual(["PermissionViolationError", "PermissionViolationError"]);

    const [billing, stock] = (await twoSites(nats, BILLING, STOCK)) as [Ends, Ends];
    await Promise.all([up(billing), up(stock)]);
    for (const { south, north } of [billing, stock])
      for (const { ledger } of [south, north]) ledger.stream!.removeAllListeners("data").resume();
    for (let i = 0; i < 50; i++) {
      billing.north.ledger.stream!.write(`billing ${i},`);
      stock.north.ledger.stream!.write(`stock ${i},`);
    }
    billing.south.ledger.stream!.write("the other direction");
    for (const { north, south } of [billing, stock])
      for (const { link } of [north, south]) expect(await link.drain(10_000)).toBe(true);
    await client.flush();
    expect(seen).toBe(Array.from({ length: 50 }, (_, i) => `billing ${i},`).join(""));
  });

  it("any name is escaped to a single subject token", async () => {
    const anything: Rights = { publish: { allow: [">"] }, subscribe: { allow: [">"] } };
    const nats = await server({ north: anything, south: anything });
    const watcher = await nats.client("south");
    ends.push(() => watcher.close());
    const subjects = new Set<string>();
    watcher.subscribe("isthmus.trunk.north.south.data.>", {
      callback: (_error, { subject }) => void subjects.add(subject),
    });
    await watcher.flush();
    // "a.b *" and ">" are what sites make of such names of clusters
    for (const link of await twoSites(nats, "a.b=20=2a =3e", "ü", "one two three", " ")) {
      await up(link);
      await exchange(link, 1);
    }
    await watcher.flush();
    expect([...subjects].toSorted()).toEqual(
      ["a=2eb=20=2a.=3e", "=c3=bc", "one.two.three", "=.="]
        .map((words) => `isthmus.trunk.north.south.data.${words}`)
        .toSorted(),
    );
  });

  it.each(["publish", "subscribe"] as const)(
    "a link that may not %s fails alone, works once it may, and is suspended when the right is taken away",
    async (what) => {
      const stockOnly = { [what]: ["isthmus.trunk.north.south.data.shop.stock"] };
      const less =
        what === "publish"
          ? { ...BOTH, north: rights("north", stockOnly) }
          : { ...BOTH, south: rights("south", stockOnly) };
      const nats = await server(less);
      const [billing, stock] = (await twoSites(nats, BILLING, STOCK)) as [Ends, Ends];
      await up(billing);
      await exchange(billing);
      await expect
        .poll(() => stock.north.link.status().lastReason?.code)
        .toMatch(what === "publish" ? /TRUNK_DENIED/ : /TRUNK_UNREACHABLE|TRUNK_BROKEN|TRUNK_CLOSED/);
      expect(stock.north.link.state).toBe("down");

      await nats.change(BOTH);
      await up(stock);
      await exchange(stock);

      await nats.change(less);
      for (let i = 0; i < 50; i++) stock.north.ledger.send(i);
      await stock.north.ledger.until(() => stock.north.link.state === "suspended", "never suspended");
      await exchange(billing);
      expect(billing.north.ledger.events).toEqual(["up"]);

      await nats.change(BOTH);
      await up(stock);
      await exchange(stock);
      expect(stock.north.ledger.events.filter((event) => event.startsWith("lost"))).toEqual([]);
    },
  );

  it("the example's configuration allows its pair of clusters, and no other of north's", async () => {
    const path = new URL("../../../examples/trunk/nats.conf", import.meta.url);
    const { url } = await server(readFileSync(path, "utf8"));
    const passwords = new Map([
      ["north", "a"],
      ["south", "b"],
    ]);
    const as = (user: string) => ({ servers: url, user, password: passwords.get(user)! });
    const [billing, stock] = (await twoSites({ as }, BILLING, STOCK)) as [Ends, Ends];
    await up(billing);
    await exchange(billing);
    await expect.poll(() => stock.north.link.status().lastReason?.code).toBe("TRUNK_DENIED");
  });

  it.each(["north", "south"] as const)("%s connects once it is allowed to subscribe", async (site) => {
    const nats = await server({ ...BOTH, [site]: rights(site, { subscribe: [">"] }) });
    const [billing] = (await twoSites(nats, BILLING)) as [Ends];
    await expect
      .poll(() => billing.north.link.status().lastReason?.message)
      .toMatch(site === "north" ? /subscribe to isthmus\.trunk\.south\.north\.data/ : /./);
    await nats.change(BOTH);
    await up(billing);
    await exchange(billing);
  });

  it("one link works while the status of another says what is denied", async () => {
    const stock = (from: string, to: string) => [`isthmus.trunk.${from}.${to}.*.shop.stock`];
    const nats = await server({ ...BOTH, north: rights("north", { publish: stock("north", "south") }) });
    const [allowed, denied] = (await twoSites(nats, BILLING, STOCK)) as [Ends, Ends];
    await up(allowed);
    await exchange(allowed);
    const reason = () => denied.north.link.status().lastReason?.message;
    await expect.poll(reason).toMatch(/publish to isthmus\.trunk\.north\.south\.hello/);
    await nats.change({ ...BOTH, north: rights("north", { subscribe: stock("south", "north") }) });
    await expect.poll(reason).toMatch(/subscribe to isthmus\.trunk\.south\.north\.data/);
  });

  it("a site without any permissions logs an error", async () => {
    const none: Rights = { publish: { deny: [">"] }, subscribe: { deny: [">"] } };
    const nats = await server({ ...BOTH, none });
    const lines: string[] = [];
    const log = (fields: object, message: string): void =>
      void lines.push(`${message} ${JSON.stringify(fields)}`);
    const logger = { debug: log, info: log, warn: log, error: log };
    const acceptor = new TrunkAcceptor({ site: "south" });
    const listener = await startNatsListener({ ...nats.as("none"), acceptor, backoff, logger });
    ends.push(() => listener.close());
    const pair = { site: "north", peer: "south" };
    const link = dialTrunk({
      ...pair,
      secret: SECRET,
      onSession: () => undefined,
      backoff,
      logger,
      open: natsDialer({ ...nats.as("none"), ...pair }),
    });
    ends.push(() => link.close());
    await expect.poll(() => lines.join("\n")).toMatch(/trunk cannot listen over NATS.*TRUNK_DENIED/);
    await expect.poll(() => lines.join("\n")).toMatch(/trunk cannot connect.*TRUNK_DENIED/);
  });
});
