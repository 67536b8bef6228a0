import { afterEach, describe, expect, it } from "vitest";
import { FakeClock } from "../../../../test/support/fake-clock.ts";
import { HostFinder, type HostFinderOptions, type HostSource } from "../../src/dns/hosts.ts";
import { type DnsAnswer, type DnsQuery, dnsFailure } from "../../src/dns/resolver.ts";
import { recordingLogger, settled } from "../support/fake-cluster.ts";

/** The resolver's answers, keyed by `TYPE name`. "fail" causes a failure, and "wait" never answers. */
let zone: Record<string, readonly string[] | "nodata" | "fail" | "wait"> = {};
const asked: string[] = [];
afterEach(() => {
  zone = {};
  asked.length = 0;
});

const resolver = {
  async resolve(query: DnsQuery): Promise<DnsAnswer> {
    const { name, type, signal } = query;
    const key = `${type} ${name}`;
    asked.push(key);
    const value = zone[key];
    if (value === "fail") throw dnsFailure(query, "servfail", "it is down");
    if (value === "wait") {
      return new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
    }
    if (value === undefined) return { outcome: "nxdomain", hosts: [] };
    if (value === "nodata") return { outcome: "nodata", hosts: [] };
    return { outcome: "found", hosts: [...new Set(value)] };
  },
};

function finder(options: Partial<HostFinderOptions> = {}) {
  const logger = recordingLogger();
  const clock = new FakeClock();
  const made = new HostFinder({
    lookup: resolver,
    emptyIsValid: false,
    compat: false,
    logger,
    clock,
    ...options,
  });
  const signal = new AbortController().signal;
  return {
    logger,
    clock,
    find: async (sources: readonly HostSource[]) => (await made.find(sources, signal)).hosts,
  };
}

const source = (name: string, types: HostSource["types"] = ["A", "AAAA"]): HostSource => ({
  name,
  types,
  search: false,
  srv: "addresses",
});

describe("the hosts of a name", () => {
  it("are those of all types", async () => {
    zone = { "A n": ["10.0.0.1"], "AAAA n": ["fd00::1"] };
    const { find } = finder();
    expect(await find([source("n")])).toEqual([["10.0.0.1", "fd00::1"]]);
  });

  it("are those of one type without records of the other", async () => {
    zone = { "A n": ["10.0.0.1", "10.0.0.1"], "AAAA n": "nodata" };
    const { find, logger } = finder();
    expect(await find([source("n")])).toEqual([["10.0.0.1"]]);
    zone = { "A n": "nodata", "AAAA n": ["fd00::1"] };
    expect(await find([source("n")])).toEqual([["fd00::1"]]);
    expect(logger.lines).toEqual([]);
  });

  it("include the last result of a type that fails", async () => {
    zone = { "A n": ["10.0.0.1"], "AAAA n": ["fd00::1"] };
    const { find, logger } = finder();
    await find([source("n")]);
    zone = { "A n": ["10.0.0.2"], "AAAA n": "fail" };
    expect(await find([source("n")])).toEqual([["10.0.0.2", "fd00::1"]]);
    await find([source("n")]);
    expect(
      logger.lines.map(({ level }) => level),
      "said once",
    ).toEqual(["warn"]);
    expect(logger.lines[0]!.fields["reason"]).toContain("The AAAA records of n");
    zone = { "A n": ["10.0.0.2"], "AAAA n": "nodata" };
    expect(await find([source("n")])).toEqual([["10.0.0.2"]]);
    expect(logger.lines.map(({ level }) => level)).toEqual(["warn", "info"]);
  });

  it.each([
    ["does not exist", {}, "The name n does not exist."],
    ["has none", { "A n": "nodata", "AAAA n": "nodata" }, "The name n has no A or AAAA records."],
  ] as const)("are a failure when the name %s", async (_, says, message) => {
    zone = says;
    const { find } = finder();
    await expect(find([source("n")])).rejects.toMatchObject({ code: "DISCOVERY_FAILED" });
    await expect(find([source("n")])).rejects.toThrow(message);
  });

  it("can be an empty list with emptyIsValid, but not after a failure", async () => {
    const { find } = finder({ emptyIsValid: true });
    zone = { "A n": ["10.0.0.1"] };
    await find([source("n")]);
    zone = {};
    expect(await find([source("n")])).toEqual([[]]);
    zone = { "A n": "nodata", "AAAA n": "fail" };
    await expect(find([source("n")])).rejects.toMatchObject({ context: { reason: "servfail" } });
  });

  it("are empty after a failure with compat", async () => {
    const { find } = finder({ compat: true });
    zone = { "A n": ["10.0.0.1"], "AAAA n": ["fd00::1"] };
    await find([source("n")]);
    zone = { "A n": ["10.0.0.1"], "AAAA n": "fail" };
    expect(await find([source("n")])).toEqual([["10.0.0.1"]]);
    zone = { "A n": "fail", "AAAA n": "fail" };
    expect(await find([source("n")])).toEqual([[]]);
    zone = {};
    expect(await find([source("n")])).toEqual([[]]);
  });
});

describe("several names", () => {
  it("keep the hosts of one that fails", async () => {
    zone = { "A a": ["10.0.0.1"], "A b": ["10.0.1.1"] };
    const { find } = finder();
    const sources = [source("a", ["A"]), source("b", ["A"])];
    await find(sources);
    zone = { "A a": ["10.0.0.2"] };
    expect(await find(sources)).toEqual([["10.0.0.2"], ["10.0.1.1"]]);
    zone = { "A a": "fail", "A b": "fail" };
    await expect(find(sources)).rejects.toThrow("The A records of a cannot be looked up: it is down.");
  });

  it("do not wait for a silent one beyond its timeout", async () => {
    zone = { "A a": "wait", "A b": ["10.0.1.1"] };
    const { find, clock } = finder();
    const found = find([source("a", ["A"]), source("b", ["A"])]);
    await settled();
    clock.advance(10_000);
    expect(await found).toEqual([[], ["10.0.1.1"]]);
    expect(clock.pending).toBe(0);
  });
});

describe("SRV records", () => {
  it("have the addresses of their targets, IPv6 without IPv4", async () => {
    zone = {
      "SRV n": ["a", "b", "gone", "a"],
      "A a.": ["10.0.0.1"],
      "A b.": "nodata",
      "AAAA b.": ["fd00::2"],
    };
    const { find } = finder();
    expect(await find([source("n", ["SRV"])])).toEqual([["10.0.0.1", "fd00::2"]]);
    expect(asked.filter((key) => key === "A a.")).toHaveLength(1);
  });

  it("can have the names of their targets", async () => {
    zone = { "SRV n": ["shop-0.shop", "shop-1.shop"] };
    const { find } = finder();
    const names = { ...source("n", ["SRV"]), srv: "name" } as const;
    expect(await find([names])).toEqual([["shop-0.shop", "shop-1.shop"]]);
    expect(asked).toEqual(["SRV n"]);
    expect(await find([{ ...names, srv: "short_name" }])).toEqual([["shop-0", "shop-1"]]);
  });

  it("with a failed target have the other hosts, and lose none", async () => {
    const { find } = finder();
    zone = { "SRV n": ["a", "b"], "A a.": ["10.0.0.1"], "A b.": "fail" };
    expect(await find([source("n", ["SRV"])])).toEqual([["10.0.0.1"]]);
    zone = { "SRV n": ["a", "b"], "A a.": "fail", "A b.": ["10.0.0.2"] };
    expect(await find([source("n", ["SRV"])])).toEqual([["10.0.0.2", "10.0.0.1"]]);
    zone["A b."] = "fail";
    await expect(finder().find([source("n", ["SRV"])])).rejects.toMatchObject({
      context: { reason: "servfail" },
    });
  });
});

describe("a resolver function", () => {
  it("returns the hosts", async () => {
    const calls: unknown[] = [];
    const lookup = (name: string, { types }: { types: readonly string[] }) => {
      calls.push([name, types]);
      return ["10.0.0.1"];
    };
    expect(await finder({ lookup }).find([source("n")])).toEqual([["10.0.0.1"]]);
    expect(calls).toEqual([["n", ["A", "AAAA"]]]);
  });

  it("without hosts is like a name without records", async () => {
    await expect(finder({ lookup: async () => [] }).find([source("n")])).rejects.toThrow("n has no A");
    expect(await finder({ lookup: () => [], emptyIsValid: true }).find([source("n")])).toEqual([[]]);
  });

  it("fails when it throws, returns no list, or never settles", async () => {
    const boom = new Error("boom");
    const throwing = () => {
      throw boom;
    };
    await expect(finder({ lookup: throwing }).find([source("n")])).rejects.toMatchObject({
      code: "DISCOVERY_FAILED",
      cause: boom,
    });
    const nonsense = (() => [{ ip: "10.0.0.1" }]) as unknown as () => string[];
    await expect(finder({ lookup: nonsense }).find([source("n")])).rejects.toThrow(
      /did not return a list of hosts/,
    );
    const { find, clock } = finder({ lookup: () => new Promise<string[]>(() => undefined) });
    const endless = find([source("n")]);
    await settled();
    clock.advance(10_000);
    await expect(endless).rejects.toMatchObject({ context: { reason: "timeout" } });
  });
});

it("rejects when it is aborted, even if the resolver ignores that", async () => {
  zone = { "A n": "wait" };
  const clock = new FakeClock();
  const abort = new AbortController();
  const options = { emptyIsValid: false, compat: false, logger: recordingLogger(), clock };
  const found = new HostFinder({ lookup: resolver, ...options }).find([source("n", ["A"])], abort.signal);
  await settled();
  abort.abort(new Error("enough"));
  expect(clock.pending).toBe(0);
  await expect(found).rejects.toThrow("enough");
});
