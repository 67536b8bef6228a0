// A program gets the same checks as a file. packages/isthmus/test/config/risks.test.ts has each kind of risk.
import { readdirSync, readFileSync } from "node:fs";
import { inspect } from "node:util";
import { webSocket } from "@isthmus/trunk";
import { silentLogger } from "@isthmus/wire/internal";
import { expect, it, onTestFinished, vi } from "vitest";
import { type BridgeOptions, startBridge } from "../src/index.ts";
import { shippedWith } from "../src/plan/standard-modules.ts";

const own = (id: string) => ({
  node: `${id}@127.0.0.1`,
  cookie: `the-cookie-of-${id}`,
  epmd: false as const,
});
const clusters = { shop: own("shop"), billing: own("billing") };
const SAFE = { from: "shop", to: "billing", function: "Api.ping/0", nodes: ["billing*"] };
const RISKY = { ...SAFE, function: "GenServer.call/2" };
const start = (options: Partial<BridgeOptions>) =>
  startBridge({ clusters, routes: [], logger: silentLogger, ...options });

it("a risk refuses a start and a reload, unless its own entry accepts it", async () => {
  const accepted = { acceptWarnings: ["otp_function"] };
  const how = /GenServer\.call.*add acceptWarnings: \["otp_function"\] to routes\[1\]\.$/;
  await expect(start({ routes: [{ ...SAFE, ...accepted }, RISKY] })).rejects.toThrow(how);

  await using bridge = await start({ routes: [SAFE] });
  await expect(bridge.reload({ routes: [SAFE, RISKY] })).rejects.toThrow(how);
  expect(JSON.stringify(bridge.status())).not.toContain("GenServer");
  await bridge.reload({ routes: [SAFE, { ...RISKY, ...accepted }] });
  expect(JSON.stringify(bridge.status())).toContain("GenServer");
});

const south = (site: object, trunk = {}) => ({
  clusters: { shop: own("shop"), billing: { site: "south" } },
  trunk: { site: "north", sites: { south: { secret: "4f1c9be27a6d40c38e55d1b7", ...site } }, ...trunk },
});

it.each([
  ["unencrypted", south({}, { listen: { port: 0 } })],
  ["unencrypted", south({ open: [webSocket({ url: "ws://south.invalid/trunk", proxy: false })] })],
  ["unencrypted", south({ open: [() => Promise.reject(new Error("down"))] })],
  ["misread", south({ secret: "/run/secrets/of-south" }, { listen: { host: "127.0.0.1", port: 0 } })],
  [
    "short_cookie",
    { clusters: { ...clusters, shop: { ...own("shop"), node: "a@10.0.0.5", cookie: "abc" } } },
  ],
])("%s is refused", async (name, options) => {
  await expect(start(options)).rejects.toMatchObject({ context: { problems: [{ name }] } });
});

it("without a logger, a warning goes to standard error", async () => {
  const printed = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  const logged = vi.spyOn(console, "error").mockReturnValue();
  onTestFinished(() => void vi.restoreAllMocks());
  await using _bridge = await startBridge({
    clusters: { ...clusters, shop: { ...own("shop"), cookie: "abc" } },
    routes: [],
  });
  expect([printed, logged].flatMap(({ mock }) => mock.calls).join()).toContain("short_cookie");
});

it.each([
  [() => [], /cannot check what a function returns/],
  [Buffer.from(clusters.billing.cookie), /is also the cookie of shop/],
])("no form of cookie lets an untrusted cluster share one", async (cookie, message) => {
  const shop = { ...clusters.shop, cookie, untrusted: true };
  await expect(start({ clusters: { ...clusters, shop } })).rejects.toThrow(message);
});

it("a first try does not dial where a program's resolver leads off the machine", async () => {
  const resolver = async () => ({ host: "elsewhere.invalid", port: 9, highVersion: 6, lowVersion: 5 });
  const shop = { ...clusters.shop, cookie: "secret", resolver };
  await using bridge = await start({ clusters: { ...clusters, shop } });

  const refusal = await bridge.node("shop").connect("shop1@127.0.0.1").catch(inspect);
  expect(refusal).toContain("allowed only for a first try");
});

it("every module of the Mix package counts as ours", () => {
  const beam = new URL("../../../beam/", import.meta.url);
  const modules = ["src/", "lib/"].flatMap((folder) =>
    readdirSync(new URL(folder, beam), { recursive: true, encoding: "utf8" })
      .filter((name) => /\.(erl|ex)$/.test(name))
      .map((name) => readFileSync(new URL(folder + name, beam), "utf8"))
      .map((source) => /^-module\((\w+)|^defmodule ([\w.]+)/m.exec(source)!)
      .map(([, erlang, elixir]) => erlang ?? `Elixir.${elixir}`),
  );

  expect(modules).toContain("isthmus_pool");
  expect(modules.filter((module) => shippedWith(module) === undefined)).toEqual([]);
});
