import type { Discovery } from "@isthmus/strategies";
import { expect, it } from "vitest";
import { FakeClock } from "../../../../test/support/fake-clock.ts";
import { LATE_HEARTBEAT_MS } from "../../src/heartbeats.ts";
import type { ConnectionEvents } from "../../src/postgres/connection.ts";
import { PostgresStrategy, type PostgresStrategyOptions } from "../../src/postgres/postgres-strategy.ts";
import { recordingLogger, settled } from "../support/fake-cluster.ts";

/** A fake database server that the test controls. */
class FakeServer {
  readonly connections: FakeConnection[] = [];
  /** The errors with which the next connection attempts fail. */
  error: Error | undefined;
  attempts = 0;

  readonly open = async (events: ConnectionEvents): Promise<FakeConnection> => {
    this.attempts++;
    if (this.error !== undefined) throw this.error;
    const connection = new FakeConnection(events);
    this.connections.push(connection);
    return connection;
  };

  get last(): FakeConnection {
    return this.connections.at(-1)!;
  }
}

class FakeConnection {
  readonly events: ConnectionEvents;
  readonly sent: (string | undefined)[] = [];
  /** Whether notifications are echoed back, as a real server does. */
  echoes = true;
  answers = true;
  ended: "closed" | "destroyed" | undefined;

  constructor(events: ConnectionEvents) {
    this.events = events;
  }

  async send(payload: string | undefined): Promise<void> {
    this.sent.push(payload);
    if (!this.answers) await new Promise<never>(() => undefined);
    if (this.echoes && payload !== undefined) this.events.notified(payload);
  }

  async close(): Promise<void> {
    this.ended ??= "closed";
  }

  destroy(): void {
    this.ended ??= "destroyed";
  }
}

async function start(
  options: Partial<PostgresStrategyOptions> = {},
  compat = false,
  passive = false,
  once = false,
) {
  const server = new FakeServer();
  const clock = new FakeClock();
  const reports: Discovery[] = [];
  const logger = recordingLogger();
  const defaults = {
    heartbeatMs: 1000,
    missedHeartbeats: undefined,
    announce: true,
    format: "name",
  } as const;
  const strategy = new PostgresStrategy({ ...defaults, ...options }, server.open, () => 1);
  const abort = new AbortController();
  strategy.start({
    self: "me@h",
    report: (discovery) => void reports.push(discovery),
    logger,
    clock,
    signal: abort.signal,
    compat,
    passive,
    once,
  });
  await settled();
  const advance = async (ms: number) => {
    clock.advance(ms);
    await settled();
  };
  return { server, clock, reports, logger, strategy, abort, advance };
}

it("announces itself at once and at every interval", async () => {
  const { server, advance } = await start();
  expect(server.last.sent).toEqual(["me@h"]);
  await advance(999);
  expect(server.last.sent).toHaveLength(1);
  await advance(1);
  await advance(1000);
  expect(server.last.sent).toEqual(["me@h", "me@h", "me@h"]);
});

it("a single discovery reports only after one interval", async () => {
  const { server, advance, reports } = await start({}, false, true, true);
  for (const node of ["a@h", "b@h"]) server.last.events.notified(node);
  await advance(1000 + LATE_HEARTBEAT_MS);
  expect(reports).toEqual([{ ok: true, nodes: ["a@h", "b@h"] }]);
});

it("reports an empty list only after one interval", async () => {
  const { reports, advance } = await start();
  expect(reports).toEqual([]);
  await advance(1000);
  expect(reports).toEqual([{ ok: true, nodes: [] }]);
});

it("reports a node at its first heartbeat, and never itself", async () => {
  const { server, reports } = await start();
  for (const text of ["a@h", "a@h", "me@h", "heartbeat:a@h"]) server.last.events.notified(text);
  expect(reports).toEqual([{ ok: true, nodes: ["a@h"] }]);
});

it("removes a node after the missed heartbeats, by default three", async () => {
  const { server, reports, advance } = await start();
  server.last.events.notified("a@h");
  for (let second = 0; second < 3; second++) await advance(1000);
  expect(reports.at(-1)).toEqual({ ok: true, nodes: ["a@h"] });
  await advance(1000);
  expect(reports.at(-1)).toEqual({ ok: true, nodes: [] });
});

it("removes a node at its goodbye, and adds it at its next heartbeat", async () => {
  const { server, reports } = await start();
  for (const text of ["a@h", "goodbye:a@h", "goodbye:a@h", "a@h"]) server.last.events.notified(text);
  expect(reports).toEqual([["a@h"], [], ["a@h"]].map((nodes) => ({ ok: true, nodes })));
});

it.each([
  [{ missedHeartbeats: 0 }, false],
  // With supabase's format, nodes never expire.
  [{}, true],
])("never removes a silent node with %j, compat %j", async (options, compat) => {
  const { server, reports, advance } = await start(options, compat);
  server.last.events.notified("a@h");
  for (let second = 0; second < 20; second++) await advance(1000);
  expect(reports.at(-1)).toEqual({ ok: true, nodes: ["a@h"] });
});

it("a lost connection is a failure, pauses the expiry, and is replaced after growing delays", async () => {
  const { server, reports, advance, clock } = await start();
  server.last.events.notified("a@h");
  const gone = Object.assign(new Error("terminating connection"), { code: "57P01" });
  server.error = Object.assign(new Error(""), { code: "ECONNREFUSED" });
  server.last.events.lost(gone);
  expect(reports.at(-1)).toMatchObject({
    ok: false,
    error: {
      code: "DISCOVERY_FAILED",
      message: "The connection to PostgreSQL was lost: terminating connection.",
      context: { reason: "57P01" },
    },
  });
  for (const delay of [500, 1000, 2000, 4000, 8000, 16_000, 30_000, 30_000]) {
    const before = server.attempts;
    await advance(delay - 1);
    expect(server.attempts).toBe(before);
    await advance(1);
    expect(server.attempts).toBe(before + 1);
    expect(reports.at(-1)).toMatchObject({
      error: { message: "Cannot connect to PostgreSQL and listen on the channel: ECONNREFUSED." },
    });
  }
  server.error = undefined;
  await advance(30_000);
  expect(reports.at(-1)).toEqual({ ok: true, nodes: ["a@h"] });
  expect(clock.pending).toBe(1);
  await advance(1000);
  await advance(1000);
  await advance(1000);
  expect(reports.at(-1)).toEqual({ ok: true, nodes: ["a@h"] });
  await advance(1000);
  expect(reports.at(-1)).toEqual({ ok: true, nodes: [] });
});

it("replaces a connection that does not return its announcements, without removing nodes", async () => {
  const { server, reports, advance } = await start();
  server.last.events.notified("a@h");
  server.last.echoes = false;
  for (let second = 0; second < 4; second++) await advance(1000);
  expect(reports.at(-1)).toMatchObject({
    ok: false,
    error: { message: expect.stringContaining("PgBouncer") },
  });
  expect(reports.filter(({ ok }) => ok)).toEqual([{ ok: true, nodes: ["a@h"] }]);
  expect(server.connections[0]!.ended).toBe("destroyed");
  await advance(500);
  expect(server.connections).toHaveLength(2);
});

it("checks the server when it does not announce itself", async () => {
  const { server, reports, advance } = await start({ announce: false });
  await advance(1000);
  expect(server.last.sent).toEqual([undefined, undefined]);
  server.last.answers = false;
  for (let second = 0; second < 4; second++) await advance(1000);
  expect(server.connections[0]!.sent, "no second question before the first is answered").toHaveLength(3);
  expect(reports.at(-1)).toMatchObject({
    ok: false,
    error: { message: expect.stringContaining("does not answer") },
  });
});

it("does not announce itself in a dry run", async () => {
  const { server, advance } = await start({}, false, true);
  await advance(1000);
  expect(server.last.sent).toEqual([undefined, undefined]);
});

it("limits the nodes, and warns once", async () => {
  const { server, reports, logger } = await start();
  for (let n = 0; n < 4100; n++) server.last.events.notified(`n${n}@h`);
  const last = reports.at(-1)!;
  expect(last.ok && last.nodes.length).toBe(4096);
  expect(logger.lines.filter(({ level }) => level === "warn")).toHaveLength(1);
});

it("refresh sends an announcement, or connects at once", async () => {
  const { server, strategy, advance } = await start();
  strategy.refresh();
  strategy.refresh();
  await settled();
  expect(server.last.sent).toHaveLength(2);
  server.last.events.lost(new Error("gone"));
  strategy.refresh();
  await settled();
  expect(server.connections).toHaveLength(2);
  await advance(500);
  expect(server.connections, "the delay was cancelled").toHaveLength(2);
});

it.each([
  ["heartbeat", ["heartbeat:me@h", "goodbye:me@h"]],
  ["heartbeat_double", ["heartbeat::me@h"]],
  ["name", ["me@h"]],
] as const)("when it is stopped, in the form %s, it sends %j and leaves nothing", async (format, sent) => {
  const { server, strategy, clock, reports } = await start({ format });
  await strategy.stop();
  await strategy.stop();
  expect(server.last).toMatchObject({ sent, ended: "closed" });
  expect(clock.pending).toBe(0);
  server.last.events.notified("late@h");
  expect(reports).toEqual([]);
});

it("drain sends one goodbye, stops the announcements, and still discovers others", async () => {
  const { server, strategy, advance, reports } = await start({ format: "heartbeat" });
  strategy.drain();
  strategy.drain();
  server.last.events.notified("a@h");
  for (let second = 0; second < 5; second++) await advance(1000);
  await strategy.stop();
  expect(server.connections, "the connection is alive").toHaveLength(1);
  const said = server.last.sent.filter((text) => text !== undefined);
  expect(said).toEqual(["heartbeat:me@h", "goodbye:me@h"]);
  expect(server.last.sent).toHaveLength(7);
  expect(reports[0]).toEqual({ ok: true, nodes: ["a@h"] });
});

it("stop does not wait for a server that ignores the goodbye", async () => {
  const { server, strategy, clock } = await start({ format: "heartbeat" });
  const { last } = server;
  last.send = () =>
    new Promise((_resolve, reject) => {
      last.destroy = () => reject(new Error("destroyed"));
    });
  const stopped = strategy.stop();
  await settled();
  clock.advance(1000);
  await stopped;
  expect(clock.pending).toBe(0);
});

it("stops when it is aborted, also while it connects", async () => {
  const { server, abort, clock, strategy, reports } = await start();
  server.error = new Error("down");
  server.last.events.lost(new Error("gone"));
  strategy.refresh();
  abort.abort();
  await settled();
  expect(clock.pending).toBe(0);
  expect(reports).toHaveLength(1);
});
