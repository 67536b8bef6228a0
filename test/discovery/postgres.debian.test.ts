import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { postgres } from "@isthmus/strategies/postgres";
import pg from "pg";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { isthmus } from "../../packages/isthmus/test/cli/support/isthmus.ts";
import { startBeam } from "../support/beam.ts";
import { startEpmd } from "../support/epmd.ts";
import { type Postgres, startPostgres } from "../support/postgres.ts";
import { Shop } from "./shop.ts";

const shop = new Shop();
let server: Postgres;
beforeAll(async () => {
  server = await startPostgres();
});
afterAll(async () => {
  await shop.close();
  await server.remove();
});

/** The heartbeats of a node, sent by the database itself. @returns a function that ends them */
async function heartbeats(payload: string): Promise<() => Promise<void>> {
  const client = new pg.Client({ connectionString: server.url });
  client.on("error", () => undefined);
  await client.connect();
  const { rows } = await client.query<{ pid: string }>("SELECT pg_backend_pid() AS pid");
  const loop = `DO $$ BEGIN LOOP PERFORM pg_notify('cluster', ${client.escapeLiteral(payload)}); COMMIT;
    PERFORM pg_sleep(0.1); END LOOP; END $$`;
  const ended = client.query(loop).then(
    () => undefined,
    () => undefined,
  );
  return async () => {
    await server.query("SELECT pg_terminate_backend($1)", [String(rows[0]!.pid)]);
    await ended;
  };
}

it("the first node of a cluster passes its dry run if the database answers, and only then", async () => {
  const epmd = await startEpmd();
  onTestFinished(() => epmd.stop());
  const node = { name: "first@127.0.0.1", cookie: "cookie-of-the-first-node" };
  const beam = await startBeam({ ...node, epmdPort: epmd.port });
  onTestFinished(() => beam.stop());
  const folder = mkdtempSync(join(tmpdir(), "isthmus-dry-run-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));

  const dryRun = (url: string, ...flags: string[]) => {
    const file = join(folder, "form.yaml");
    const topology = { strategy: "postgres", config: { url, heartbeat_interval: 200 } };
    writeFileSync(file, JSON.stringify({ node, topologies: { shop: topology } }), { mode: 0o600 });
    return isthmus(["form", "--dry-run", ...flags, file], { ERL_EPMD_PORT: String(epmd.port) });
  };
  expect(await dryRun(server.url)).toMatchObject({
    status: 0,
    stdout: expect.stringContaining("no other node discovered"),
  });
  expect(await dryRun(`${server.url}_misspelt`, "--timeout", "2")).toMatchObject({ status: 1 });
});

it("nodes are connected until they are silent or say goodbye, and stay while the server is away", async () => {
  const [two, three] = ["127.0.0.2", "127.0.0.3"] as const;
  await Promise.all([shop.open(two), shop.open(three)]);
  // in supabase's form, and in firezone's
  await heartbeats(`shop@${two}`);
  const silence = await heartbeats(`heartbeat:shop@${three}`);
  await shop.follow(postgres({ url: server.url, heartbeatInterval: 500, missedHeartbeats: 2 }));
  await shop.connected(two, three);

  await silence();
  await server.query("SELECT pg_notify('cluster', $1)", [`goodbye:shop@${three}`]);
  await shop.connected(two);
  const again = await heartbeats(`heartbeat:shop@${three}`);
  await shop.connected(two, three);
  // without a goodbye it takes a little
  await again();
  await shop.connected(two);

  await server.stop();
  expect(await shop.event("discovery_failed")).toMatchObject({ error: { code: "DISCOVERY_FAILED" } });
  await shop.connected(two);
  await server.start();
  await heartbeats(`shop@${three}`);
  await heartbeats(`heartbeat::shop@${two}`);
  await shop.connected(two, three);
  expect(shop.discoveryError).toBeUndefined();
});
