import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { consulLease } from "../../packages/isthmus/src/lease/consul.ts";
import { postgresLease } from "../../packages/isthmus/src/lease/postgres.ts";
import { type Consul, startConsul } from "../support/consul.ts";
import { type Postgres, startPostgres } from "../support/postgres.ts";
import { print, type Rivals, rivals } from "./rivals.ts";

const TTL_MS = 30_000;
/** For the tests that wait for a lease to expire, or for its next renewal. */
const SHORT_TTL_MS = 1_000;

describe("a lease in PostgreSQL, two contenders", () => {
  let server: Postgres;
  let names = 0;
  beforeAll(async () => {
    server = await startPostgres();
  });
  afterAll(() => server?.remove());

  const start = (ttlMs: number): Promise<Rivals> => {
    const { user, password, database } = server;
    const name = `isthmus/test ${++names}`;
    return rivals(server.port, (port) =>
      postgresLease({
        name,
        ttlMs,
        retryMs: 100,
        database: { host: "127.0.0.1", port, user, password, database },
      }),
    );
  };

  it("a release: the other holds it", async () => {
    const pair = await start(TTL_MS);
    await pair.first.acquire();
    pair.first.state = "what the next one needs";
    const ms = await pair.takeover(() => pair.first.release());
    print("PostgreSQL, given back", ms);
    expect(pair.second.state).toBe("what the next one needs");
    expect(pair.lost).toEqual([]);
  });

  it("a server that the holder cannot reach: it stops, and the other waits for the time to live", async () => {
    const pair = await start(SHORT_TTL_MS);
    await pair.first.acquire();
    print("PostgreSQL, connection cut", await pair.takeover(() => (pair.ways[0].down = true)));
    expect(pair.lost).toEqual(["first LEASE_LOST"]);
  });

  it("a silent network: the holder stops, the server ends its session, then the other holds it", async () => {
    const pair = await start(SHORT_TTL_MS);
    await pair.first.acquire();
    print("PostgreSQL, holder cut off", await pair.takeover(() => pair.ways[0].stall()));
    expect(pair.lost).toEqual(["first LEASE_LOST"]);
  });

  it("a lock dropped by the server without notice: never two holders", async () => {
    const pair = await start(SHORT_TTL_MS);
    await pair.first.acquire();
    const ms = await pair.takeover(async () => {
      pair.ways[0].stall();
      await server.query(
        "SELECT pg_terminate_backend(pid) FROM pg_locks WHERE locktype = 'advisory' AND granted",
      );
    });
    print("PostgreSQL, lock dropped by the server", ms);
  });

  describe("in a table of someone else", () => {
    const USERS = [
      ["SELECT, INSERT, UPDATE", "writer", []],
      ["SELECT", "reader", ["lease state not saved"]],
      ["DELETE", "remover", ["lease state not read", "lease state not saved"]],
    ] as const;
    beforeAll(async () => {
      await server.query(
        "CREATE TABLE IF NOT EXISTS isthmus_lease (name text PRIMARY KEY, state text NOT NULL)",
      );
      for (const [rights, user] of USERS) {
        await server.query(`CREATE ROLE ${user} LOGIN PASSWORD 's3cret'`);
        await server.query(`GRANT ${rights} ON isthmus_lease TO ${user}`);
      }
    });

    // They run side by side, because each holder first waits for a whole time to live.
    it.concurrent.each(USERS)("a user who may only %s", async (_rights, user, warnings) => {
      const said: string[] = [];
      const log = () => {};
      const logger = {
        debug: log,
        info: log,
        error: log,
        warn: (_: object, text: string) => void said.push(text),
      };
      const { host, port, database: name } = server;
      const database = { host, port, database: name, user, password: "s3cret" };
      const hold = async (): Promise<string | undefined> => {
        const lease = postgresLease({ name: user, ttlMs: TTL_MS, database, logger });
        await lease.acquire();
        const found = lease.state;
        lease.state = "what the next one needs";
        await lease.renew();
        expect(lease.held).toBe(true);
        await lease.release();
        return found;
      };
      await hold();
      expect(said).toEqual(warnings);
      expect(await hold()).toBe(warnings.length === 0 ? "what the next one needs" : undefined);
    });
  });

  it("a dropped lock: the holder stays active, even if the standby gets the lock first", async () => {
    const pair = await start(TTL_MS);
    const holders = async () =>
      server.query("SELECT pid FROM pg_locks WHERE locktype = 'advisory' AND granted");
    await pair.first.acquire();
    const stop = new AbortController();
    const waiting = pair.second.acquire(stop.signal).catch(() => "stopped");
    const before = await holders();
    // the server drops the lock with the session, as it does in a restart
    pair.ways[0].down = true;
    await expect.poll(holders, { interval: 20 }).not.toEqual(before);
    await expect.poll(holders, { interval: 20 }).toHaveLength(1);
    pair.ways[0].down = false;
    await expect.poll(() => pair.first.renew().then(() => "renewed", String)).toBe("renewed");
    expect([pair.first.held, pair.second.held, pair.lost, pair.faults]).toEqual([true, false, [], []]);
    // once the standby is listening again, a release lets it start without the wait
    const polling = "SELECT 1 FROM pg_stat_activity WHERE query LIKE 'SELECT pg_try_advisory_lock%'";
    await expect.poll(async () => (await server.query(polling)).length).toBe(1);
    await pair.first.release();
    await expect.poll(() => pair.second.held, { timeout: 12_000 }).toBe(true);
    stop.abort();
    await waiting;
  });

  it("a wrong password: the contender is not accepted, and a probe says why", async () => {
    const { host, port, user, password, database } = server;
    const open = (password: string) =>
      postgresLease({ name: "probed", ttlMs: TTL_MS, database: { host, port, user, password, database } });
    await open(password).probe!();
    const lease = open("wrong");
    await expect(lease.probe!()).rejects.toThrow("password");
    const stop = new AbortController();
    const waiting = lease.acquire(stop.signal).catch(() => undefined);
    await expect.poll(() => String(lease.failure)).toContain("password");
    expect(lease.accepted).toBe(false);
    stop.abort();
    await waiting;
  });

  it("a long restart of the server: the lease is lost, and acquired again", async () => {
    const pair = await start(SHORT_TTL_MS);
    await pair.first.acquire();
    await server.stop();
    await expect.poll(() => pair.lost).toEqual(["first LEASE_LOST"]);
    expect(pair.first.held).toBe(false);
    const again = pair.first.acquire();
    await server.start();
    await again;
    expect(pair.first.held).toBe(true);
    await pair.first.renew();
  });
});

describe("a lease in Consul, two contenders", () => {
  let consul: Consul;
  beforeAll(async () => {
    consul = await startConsul();
  });
  afterAll(() => consul?.stop());

  const start = async (name: string, ttlMs = TTL_MS): Promise<Rivals> => {
    const token = await consul.tokenWith('key_prefix "isthmus/lease/" { policy = "write" }');
    const port = Number(new URL(consul.url).port);
    return rivals(port, (way) => consulLease({ name, ttlMs, token, url: `http://127.0.0.1:${way}` }));
  };

  it("a release: the other holds it at its next attempt", async () => {
    const pair = await start("a b/c");
    await pair.first.acquire();
    pair.first.state = "what the next one needs";
    print("Consul, given back", await pair.takeover(() => pair.first.release()));
    expect(pair.second.state).toBe("what the next one needs");
    expect(pair.lost).toEqual([]);
  });

  it("a silent network: the holder stops, then the other holds it", {
    timeout: 120_000,
  }, async () => {
    const pair = await start("cut-off", SHORT_TTL_MS);
    await pair.first.acquire();
    print("Consul, holder cut off", await pair.takeover(() => pair.ways[0].stall()));
    expect(pair.lost).toEqual(["first LEASE_LOST"]);
  });

  it("a standby is accepted only if its token could write the record", async () => {
    const pair = await start("rights");
    await pair.first.acquire();
    const token = await consul.tokenWith('key_prefix "isthmus/lease/" { policy = "read" }');
    const reader = consulLease({ name: "rights", ttlMs: TTL_MS, token, url: consul.url });
    expect(pair.second.accepted).toBe(false);
    const stop = new AbortController();
    const waiting = Promise.allSettled([reader, pair.second].map((lease) => lease.acquire(stop.signal)));
    await expect.poll(() => String(reader.failure)).toContain("Check the token");
    await expect.poll(() => pair.second.accepted).toBe(true);
    expect(reader.accepted).toBe(false);
    await expect(reader.probe!()).rejects.toThrow("Check the token");
    stop.abort();
    await waiting;
  });

  it("a deleted key: the holder notices it at its next renewal", async () => {
    const pair = await start("deleted", SHORT_TTL_MS);
    await pair.first.acquire();
    await consul.request("DELETE", "/kv/isthmus/lease/deleted");
    await expect.poll(() => pair.lost).toEqual(["first LEASE_LOST"]);
  });

  it.each([
    ["that Consul does not know", async () => "00000000-1111-2222-3333-444444444444"],
    ["for other keys", () => consul.tokenWith('key_prefix "other/" { policy = "write" }')],
    ["that may only read", () => consul.tokenWith('key_prefix "isthmus/lease/" { policy = "read" }')],
  ])("a token %s is named as the reason, and not shown", async (_what, make) => {
    const lines: string[] = [];
    const log = (fields: object): void => void lines.push(JSON.stringify(fields));
    const token = await make();
    const lease = consulLease({
      name: "denied",
      url: consul.url,
      token,
      logger: { debug: log, info: log, warn: log, error: log },
    });
    const controller = new AbortController();
    const waiting = lease.acquire(controller.signal);
    await expect.poll(() => lines.join("")).toContain("Check the token");
    expect(String(lease.failure)).toContain("Check the token");
    expect(lines.join("")).not.toContain(token.slice(-12));
    controller.abort(new Error("enough"));
    await expect(waiting).rejects.toThrow("enough");
  });
});
