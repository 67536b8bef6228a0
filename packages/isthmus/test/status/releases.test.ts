// The views of what real bridges of each release have answered during one incident. In it, `stock` is not
// registered, the node of `audit` is down, `slow` hangs, `binary:at/2` raises, and `secret` is not exported.
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { RouteRates } from "../../console/routes.js";
import { showPool, showStatus } from "../../src/cli/commands/status.ts";
import { checkLiveness } from "../../src/status/ask.ts";
import { describeTop } from "../../src/status/text/top.ts";
import { listProblems, overviewOf } from "../admin/views.ts";

const FOLDER = new URL("releases/", import.meta.url);
const RELEASES = readdirSync(FOLDER).map((name) => name.replace(".json", ""));
const recorded = (release: string) => JSON.parse(readFileSync(new URL(`${release}.json`, FOLDER), "utf8"));

async function serve(answer: RequestListener): Promise<string> {
  const server = createServer(answer);
  onTestFinished(() => void server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

function replay(release: string): Promise<string> {
  const { status, readiness } = recorded(release);
  return serve(({ url }, response) => response.end(JSON.stringify(url === "/status" ? status : readiness)));
}

async function printed(run: () => Promise<number>): Promise<string> {
  const log = vi.spyOn(console, "log").mockImplementation(() => undefined);
  try {
    expect(await run()).toBe(0);
    return log.mock.calls.join("\n");
  } finally {
    log.mockRestore();
  }
}

describe.each(RELEASES)("a bridge of %s", (release) => {
  it("has each outage once in status and top", async () => {
    const url = await replay(release);
    const { status, readiness } = recorded(release);
    const overview = overviewOf(status, readiness);
    const top = describeTop(overview, new RouteRates().next(overview, 0));

    for (const text of [await printed(() => showStatus({ url })), top]) {
      expect(text).toContain("OUTAGE");
      expect(text.match(/cannot reach .*stock/g)).toHaveLength(1);
      expect(text.match(/cannot reach .*audit/g)).toHaveLength(1);
      expect(text).toContain("call to secret");
      expect(text).not.toMatch(/undefined|NaN/);
    }
  });

  it("keeps its own answer in status --json", async () => {
    const url = await replay(release);
    const { status, readiness } = recorded(release);
    const text = await printed(() => showStatus({ url, json: true }));
    expect(JSON.parse(text)).toEqual({ ...status, readiness });
  });
});

it("a pool of all releases has the denial once", async () => {
  const urls = await Promise.all(RELEASES.map(replay));
  expect((await printed(() => showPool(urls, false))).match(/call to secret/g)).toHaveLength(1);
});

it("a mixed pool has a denial once, although its releases word the advice differently", () => {
  const [older, newer] = ["0.8.0", "0.9.0"].map(recorded);
  const denied = { rule: "routes[0]", to: "billing", allow: undefined };
  const reason = (advice: string) => `the strict boundary denies the struct URI. To allow it, ${advice}.`;
  for (const one of older.status.bridge.denials)
    Object.assign(one, denied, { reason: reason("add to routes[0]: structs: [URI]") });
  const cause = newer.status.bridge.causes.find(({ kind }) => kind === "denied");
  Object.assign(cause, denied, { id: "new", reason: reason("add URI to the structs of routes[0]") });

  const reports = [older, newer].map(({ status, readiness }, at) => ({
    ...status,
    readiness,
    url: `b${at}`,
  }));
  expect(listProblems(reports).filter(({ label }) => label === "denied")).toMatchObject([
    { when: expect.stringMatching(/^6 times/), details: [cause.reason], bridges: undefined },
  ]);
});

it("passes on why the admin server refuses a request", async () => {
  const url = await serve((_, response) =>
    response.writeHead(421, { "content-type": "text/plain" }).end("Add the host name to admin.hosts.\n"),
  );
  for (const ask of [() => showStatus({ url }), () => checkLiveness([url])])
    await expect(ask()).rejects.toThrow(/status 421. Add the host name to admin.hosts.$/);
});

it.each(["<html>", "null", "{}"])("does not take the answer %s for a bridge's", async (body) => {
  const url = await serve((_, response) => response.end(body));
  await expect(showStatus({ url })).rejects.toThrow(/is not that of a bridge/);
});
