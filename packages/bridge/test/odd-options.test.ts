// The promise: whatever odd value a JavaScript program gives to an option, the bridge refuses it with a coded
// error, or does what the value means. It never throws a TypeError, and it grants nothing by accident.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { atom, ExportFun, tuple } from "@isthmus/etf";
import { silentLogger } from "@isthmus/wire";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { checkOptions, startBridge } from "../src/index.ts";
import { BRIDGE_SHAPE } from "../src/plan/option-shapes.ts";
import { readOptions } from "../src/plan/read-options.ts";
import { startTestClusters } from "../src/testing/index.ts";

const ODD = [undefined, null, false, 0, "", "true", "false"];
const SECRET = "a-secret-of-enough-length";
const between = { from: "shop", to: "billing" };
const ROUTE = { ...between, name: "orders", nodes: ["billing1@billing"] };
const folder = mkdtempSync(join(tmpdir(), "isthmus-options-"));
const workingFolder = process.cwd();

// "true" is also the name of a file.
beforeAll(() => process.chdir(folder));
afterAll(() => {
  process.chdir(workingFolder);
  rmSync(folder, { recursive: true });
});

/** A copy of `options` in which the option at `path` has `value`. Missing objects on the way are added. */
function withValue(options, [key, ...rest], value) {
  const copy = Array.isArray(options) ? [...options] : { ...options };
  copy[key] = rest.length === 0 ? value : withValue(options?.[key], rest, value);
  return copy;
}

/** The path of every option that the shape knows, within the entries and objects that `sample` has. */
function* pathsOf(sample, shape, path = []) {
  if (path.length > 0) yield path;
  if (typeof sample !== "object" || typeof shape === "string") return;
  const { keys, listOf, mapOf } = shape.orFalse ?? shape;
  if (keys !== undefined) for (const key in keys) yield* pathsOf(sample[key], keys[key], [...path, key]);
  else if (listOf ?? mapOf)
    for (const key of Object.keys(sample))
      yield* pathsOf(sample[key], listOf ?? mapOf, [...path, listOf ? Number(key) : key]);
}

/** Resolves to undefined if the options are refused with a coded error. */
function unlessRefused(starting, label) {
  return starting.catch((error) => {
    expect(error.name, `${label}: ${error.stack}`).toBe("IsthmusError");
  });
}

describe("the options that decide what crosses", () => {
  const SAMPLE = {
    boundary: "strict",
    routes: [
      { ...ROUTE, maxBytes: 500, operations: ["call"], rate: { perSecond: 1000 } },
      { ...between, function: "api:ping/0", nodes: ["billing1@billing"] },
    ],
    policy: [
      { action: "deny", from: ["shop"], to: ["billing"], fromNodes: ["shop2@*"] },
      { action: "allow", fromNodes: ["admin@*"], names: ["orders"] },
      { action: "allow", from: ["shop"], pid: true, operations: ["reply"] },
    ],
    groups: [{ ...between, groups: ["carts"] }],
    limits: {},
    tracing: {},
  };
  const clusters = { shop: ["shop1", "shop2"], billing: ["billing1"] };
  const PATHS = [...pathsOf(SAMPLE, BRIDGE_SHAPE)].filter(
    // The test clusters set these themselves, and the tests below cover them.
    ([key]) => !["clusters", "trunk", "people", "logger"].includes(key),
  );

  /** The names of the requests that reach their receiver and are answered. */
  async function crossing(running) {
    const billing = running.node("billing1");
    billing.serve("orders", { call: () => 1 });
    billing.serve("vault", { call: () => 1 });
    billing.processes.expose({ "os:getpid/0": () => 1 });
    const [shop1, shop2] = [running.node("shop1"), running.node("shop2")];
    const orders = { name: "orders", node: running.bridgeNode };
    const requests = {
      plain: shop1.call(orders, 7),
      large: shop1.call(orders, Buffer.alloc(1000)),
      fun: shop1.call(orders, tuple(new ExportFun(atom("os"), atom("cmd"), 1))),
      fromDeniedNode: shop2.call(orders, 7),
      otherName: shop1.call({ ...orders, name: "vault" }, 7),
      otherFunction: shop1.processes.erpc.call(running.bridgeNode, "os", "getpid", []),
    };
    const results = await Promise.allSettled(Object.values(requests));
    return Object.keys(requests).filter((_, i) => results[i].status === "fulfilled");
  }

  const WAYS = {
    async "at a start"(options, label) {
      await using running = await unlessRefused(startTestClusters({ ...options, clusters }), label);
      return running && (await crossing(running));
    },
    async "in a reload"(options, label) {
      await using running = await startTestClusters({ ...SAMPLE, clusters });
      const reloaded = running.bridge.reload(options).then(() => running);
      return (await unlessRefused(reloaded, label)) && (await crossing(running));
    },
  };

  it("let only the plain call cross in the sample", async () => {
    expect(await WAYS["at a start"](SAMPLE)).toEqual(["plain"]);
  });

  describe.each(Object.keys(WAYS))("%s", { tags: ["long"] }, (way) => {
    it.each(PATHS.map((path) => [path.join("."), path]))(
      "%s is refused or does what it says",
      async (_, path) => {
        const outcomes = new Map();
        for (const value of ODD) {
          const label = `${path.join(".")}: ${JSON.stringify(value)}`;
          const crossed = await WAYS[way](withValue(SAMPLE, path, value), label);
          outcomes.set(value, crossed);
          if (crossed === undefined) continue;

          const leftOut = outcomes.get(undefined) ?? ["plain"];
          if (value === null || value === false) expect(crossed, label).toEqual(leftOut);
          // A string can be a name, and 0 can be a limit. Neither may allow more than the sample does.
          else if (value !== undefined)
            expect(leftOut.concat(meantToAllow(path)), label).toEqual(expect.arrayContaining(crossed));
        }
      },
    );
  });

  /** A deny rule for another name or node no longer applies to shop2, and a dry run enforces nothing. */
  function meantToAllow([key, index]) {
    return key === "policy" && index === 0 ? ["fromDeniedNode"] : [];
  }

  it.each([
    ["boundary"],
    ["policy"],
    ...["from", "to", "fromNodes", "toNodes", "names", "rpc", "groups", "operations", "nodes"].map((key) => [
      "policy",
      1,
      key,
    ]),
    ["routes", 0, "operations"],
    ["groups", 0, "topics"],
    ["groups", 0, "exceptTopics"],
    ["groups", 0, "dispatchers"],
    ["policy", 0],
    ["policy", 0, "fromNodes", 0],
  ])("do not take null or false as a missing restriction: %s %s %s", async (...path) => {
    for (const value of [null, false])
      await expect(startTestClusters({ ...withValue(SAMPLE, path, value), clusters })).rejects.toMatchObject({
        code: "BRIDGE_OPTIONS_INVALID",
        context: { problems: [{ path, message: expect.stringContaining("is empty") }] },
      });
  });

  it("give full trust only to a pair that asks for it", async () => {
    for (const trust of [...ODD, true])
      await expect(
        startTestClusters({ clusters, pairs: [{ clusters: ["shop", "billing"], trust }] }),
      ).rejects.toMatchObject({ code: "BRIDGE_OPTIONS_INVALID", message: expect.stringContaining("trust") });
  });

  it("take only a boolean for the pid of a rule", async () => {
    for (const pid of [null, 0, 1, "", "true", "false"])
      for (const action of ["allow", "deny"])
        await expect(startTestClusters({ clusters, policy: [{ action, pid }] })).rejects.toMatchObject({
          code: "BRIDGE_OPTIONS_INVALID",
          message: expect.stringContaining("policy[0].pid"),
        });
  });

  it("do not follow later changes of the program's object", async () => {
    const options = structuredClone(SAMPLE);
    await using running = await startTestClusters({ ...options, clusters });
    options.routes[0].maxBytes = 5000;
    options.routes[0].operations.length = 0;
    await running.bridge.reload({ policy: SAMPLE.policy });
    expect(await crossing(running)).toEqual(["plain"]);
  });

  it.each([undefined, null, false])("lose an option that a reload sets to %s", async (pool) => {
    await using running = await startTestClusters({ clusters, routes: [ROUTE], pool: { name: "a" } });
    await running.bridge.reload({ routes: [ROUTE] });
    expect(running.bridge.status().pool).toBeDefined();
    await running.bridge.reload({ routes: [ROUTE], pool });
    expect(running.bridge.status().pool).toBeUndefined();
  });
});

describe("the options of clusters, sites and people", () => {
  const unreachable = () => Promise.reject(new Error("This test has no network."));
  const own = { node: "bridge@h", cookie: SECRET, epmd: false, listen: false, resolver: unreachable };
  const discovery = { listed: { strategy: "epmd", config: { hosts: ["shop1@h"] } } };
  const SAMPLE = {
    boundary: "strict",
    clusters: {
      shop: { ...own, hosts: ["shop1@h"], discovery },
      billing: own,
      partner: { site: "north", joins: "shop", untrusted: true, atoms: ["a"] },
    },
    routes: [],
    mirrors: [{ ...between, nodes: ["*"], ports: { from: 20_000, to: 20_001 } }],
    pairs: [{ clusters: ["shop", "billing"], trust: "full" }],
    trunk: {
      site: "south",
      listen: { host: "127.0.0.1" },
      sites: { north: { secret: SECRET, open: [unreachable], backoff: {}, limits: {} } },
    },
    people: { cluster: "billing", record: "people.log", allow: { ada: { secret: `${SECRET}!` } } },
    takeover: { secret: SECRET, store: { state: undefined } },
    logger: silentLogger,
  };
  const UNSTARTED = {
    clusters: { shop: { ...own, listen: {}, epmd: {}, tls: { dial: {}, accept: {} } }, billing: own },
    routes: [],
    trunk: {
      site: "south",
      listen: { tls: { cert: "a" } },
      nats: { servers: "a", tls: {} },
      sites: SAMPLE.trunk.sites,
    },
    tracing: { otlp: { url: "http://a", headers: { a: "b" }, tls: {} } },
    pool: {},
  };
  /** These would make the bridge listen on other addresses than loopback, or use the machine's epmd. */
  const usesNetwork = (path) => ["listen", "host", "epmd", "embeddedEpmd"].includes(path.at(-1));

  it("are refused with a coded error, or start a bridge", { tags: ["long"] }, async () => {
    await using running = await startBridge({ ...SAMPLE, people: undefined });
    for (const path of pathsOf(SAMPLE, BRIDGE_SHAPE))
      for (const value of usesNetwork(path) ? [] : ODD) {
        const label = `${path.join(".")}: ${JSON.stringify(value)}`;
        const options = withValue(SAMPLE, path, value);
        await (await unlessRefused(startBridge(options), label))?.close();
        await unlessRefused(running.reload(options), label);
      }
  });

  it.each([SAMPLE, UNSTARTED])("count null and false as left out, unless they are refused (%#)", (sample) => {
    const hasOwnFalse =
      /^(listen|epmd|compat|clients|untrusted|visible|numbered|certificate|replace.*|verify|failIfNoPeerCert|serverName|honorCipherOrder|checkNames|handshakeFirst|connectInBackground|gzip|rolloutCheck)$/;
    expect(readOptions(sample).errors).toEqual([]);
    for (const path of pathsOf(sample, BRIDGE_SHAPE)) {
      for (const value of ODD) checkOptions(withValue(sample, path, value));
      const leftOut = readOptions(withValue(sample, path, undefined));
      for (const value of hasOwnFalse.test(path.at(-1)) ? [null] : [null, false]) {
        const read = readOptions(withValue(sample, path, value));
        if (read.errors.length === 0) expect(read, `${path.join(".")}: ${value}`).toStrictEqual(leftOut);
      }
    }
  });

  it("keep functions, instances and a strategy's config, and read inherited getters", () => {
    class Cluster {
      #name = "bridge@h";
      cookie = SECRET;
      discovery = discovery;
      resolver = unreachable;
      get node() {
        return this.#name;
      }
    }
    const { options, errors } = readOptions(withValue(SAMPLE, ["clusters", "shop"], new Cluster()));

    expect(errors).toEqual([]);
    expect(options.clusters.shop.node).toBe("bridge@h");
    expect(options.clusters.shop.resolver).toBe(unreachable);
    expect(options.clusters.shop.discovery.listed.config).toBe(discovery.listed.config);
    expect(options.takeover.store).toBe(SAMPLE.takeover.store);
  });
});
