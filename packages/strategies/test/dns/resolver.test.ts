import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, describe, expect, it } from "vitest";
import { type DnsQuery, dnsResolver, type ResolverOptions } from "../../src/dns/resolver.ts";
import { addressesTo, answerTo, NameServer, type Script } from "./name-server.ts";

const TRUNCATED = 0x0200;
const FORMERR = 1;
const SERVFAIL = 2;
const NXDOMAIN = 3;
const REFUSED = 5;
const BADVERS = { type: "OPT", name: ".", extendedRcode: 1 };

let ends: (() => void)[] = [];
afterEach(() => {
  for (const end of ends) end();
  ends = [];
});

async function server(script: Script): Promise<NameServer> {
  const started = await NameServer.start(script);
  ends.push(() => started.stop());
  return started;
}

const resolve = (
  servers: readonly NameServer[],
  options: ResolverOptions = {},
  query: Partial<DnsQuery> = {},
) =>
  dnsResolver({
    servers: servers.map(({ address }) => `${address.host}:${address.port}`),
    ...options,
  }).resolve({
    name: "nodes.beam.test",
    type: "A",
    search: false,
    signal: new AbortController().signal,
    ...query,
  });

const found = (...hosts: string[]) => ({ outcome: "found", hosts });

describe("the name servers", () => {
  it("are asked in turn", async () => {
    const failing = await server((query) => [answerTo(query, { flags: SERVFAIL })]);
    const good = await server((query) => [addressesTo(query, ["10.0.0.1"])]);
    expect(await resolve([failing, good])).toEqual(found("10.0.0.1"));
  });

  it("are not asked after a negative answer, and always for the present records", async () => {
    const first = await server((query) => [answerTo(query, { flags: NXDOMAIN })]);
    const second = await server((query) => [addressesTo(query, ["10.0.0.1"])]);
    expect(await resolve([first, second])).toEqual({ outcome: "nxdomain", hosts: [] });
    expect(second.queries).toHaveLength(0);
    first.script = (query) => [addressesTo(query, ["10.0.0.2"])];
    expect(await resolve([first, second])).toEqual(found("10.0.0.2"));
  });

  it.each([
    ["refuse", "REFUSED", (query) => [answerTo(query, { flags: REFUSED })]],
    [
      "refuse with only a header",
      "REFUSED",
      (query) => [answerTo(query, { flags: REFUSED }).subarray(0, 12)],
    ],
    [
      "only name other servers",
      "REFERRAL",
      (query) => [answerTo(query, { authorities: [{ type: "NS", name: ".", data: "a.root.test" }] })],
    ],
    ["are silent", "TIMEOUT", () => []],
  ] as const satisfies readonly [string, string, Script][])(
    "that %s are a failure",
    async (_, reason, script) => {
      const asked = resolve([await server(script)], { timeoutMs: 500, attempts: 1 });
      await expect(asked).rejects.toMatchObject({ code: "DISCOVERY_FAILED", context: { reason } });
    },
  );

  it("answer over TCP when the answer is large", async () => {
    const large = await server((query) =>
      query.over === "udp"
        ? [answerTo(query, { flags: TRUNCATED })]
        : [addressesTo(query, ["10.0.0.1", "10.0.0.2"])],
    );
    expect(await resolve([large])).toEqual(found("10.0.0.1", "10.0.0.2"));
  });

  it("may have no EDNS, and repeat no question", async () => {
    const old = await server((query) =>
      (query.packet.additionals ?? []).length > 0
        ? [answerTo(query, { flags: FORMERR, questions: [] })]
        : [addressesTo(query, ["10.0.0.1"])],
    );
    expect(await resolve([old])).toEqual(found("10.0.0.1"));
  });

  it("may truncate a large answer without saying so, but not over TCP", async () => {
    const all = Array.from({ length: 100 }, (_, i) => `10.0.0.${i}`);
    const consul = await server((query) => [
      addressesTo(query, query.over === "udp" ? all.slice(0, 74) : all),
    ]);
    expect(await resolve([consul])).toEqual(found(...all));
    consul.tcpWrite = (socket) => void socket.destroy();
    expect(await resolve([consul]), "TCP is closed").toEqual(found(...all.slice(0, 74)));
  });

  it("have the SRV records of a Kubernetes service at its port, or at its name", async () => {
    const kubernetes = await server((query) => [answerTo(query, { flags: NXDOMAIN })]);
    await resolve([kubernetes], {}, { name: "shop.test", type: "SRV", port: "epmd" });
    expect(kubernetes.queries.map(({ name }) => name)).toEqual(["_epmd._tcp.shop.test", "shop.test"]);
  });
});

describe("the search list", () => {
  const asked = (started: NameServer) => started.queries.map(({ name }) => name);
  const conf = () => {
    const folder = mkdtempSync(join(tmpdir(), "resolv-"));
    ends.push(() => rmSync(folder, { recursive: true }));
    const resolvConf = join(folder, "resolv.conf");
    writeFileSync(resolvConf, "search a.test b.test\noptions ndots:2\n");
    return { resolvConf };
  };

  it("is tried in order until there is an answer", async () => {
    const knowing = await server((query) =>
      query.name === "shop.b.test"
        ? [addressesTo(query, ["10.0.0.1"])]
        : [answerTo(query, { flags: NXDOMAIN })],
    );
    expect(await resolve([knowing], conf(), { name: "shop", search: true })).toEqual(found("10.0.0.1"));
    expect(asked(knowing)).toEqual(["shop.a.test", "shop.b.test"]);
  });

  it("is not used for exact names, and names with a final dot", async () => {
    const ignorant = await server((query) => [answerTo(query, { flags: NXDOMAIN })]);
    await resolve([ignorant], conf(), { name: "shop" });
    await resolve([ignorant], conf(), { name: "shop.", search: true });
    expect(asked(ignorant)).toEqual(["shop", "shop"]);
  });

  it("has a failure unless a later name is found; NODATA is preferred to NXDOMAIN", async () => {
    const options = { ...conf(), attempts: 1 };
    const flags = (first: number): Script => {
      return (query) => [answerTo(query, { flags: query.name === "x.a.test" ? first : NXDOMAIN })];
    };
    const troubled = await server(flags(SERVFAIL));
    const unsure = resolve([troubled], options, { name: "x", search: true });
    await expect(unsure).rejects.toMatchObject({ context: { name: "x.a.test", reason: "SERVFAIL" } });
    troubled.script = flags(0);
    expect(await resolve([troubled], options, { name: "x", search: true })).toMatchObject({
      outcome: "nodata",
    });
  });
});

it("an aborted query rejects at once, and is not sent if it was aborted before", async () => {
  const silent = await server(() => []);
  const abort = new AbortController();
  const asked = resolve([silent], {}, { signal: abort.signal });
  while (silent.queries.length < 1) await new Promise(setImmediate);
  abort.abort(new Error("enough"));
  await expect(asked).rejects.toThrow("enough");
  await expect(resolve([silent], {}, { signal: abort.signal })).rejects.toThrow("enough");
  expect(silent.queries).toHaveLength(1);
});

describe("a name server", () => {
  it.each<[string, Script]>([
    ["answers NOTIMP", (query) => [answerTo(query, { flags: 4, questions: [] })]],
    ["answers SERVFAIL", (query) => [answerTo(query, { flags: SERVFAIL })]],
    ["answers REFUSED", (query) => [answerTo(query, { flags: REFUSED })]],
    ["answers BADVERS", (query) => [answerTo(query, { additionals: [BADVERS] })]],
    ["is silent", () => []],
  ])("that %s to EDNS is asked without", async (_, refusal) => {
    const old = await server((query) =>
      query.packet.additionals?.length ? refusal(query) : [addressesTo(query, ["10.0.0.1"])],
    );
    expect(await resolve([old], { attempts: 1 })).toEqual(found("10.0.0.1"));
  });

  it("that has failed once is still asked with EDNS", async () => {
    const shaky = await server((query) => [
      shaky.queries.length === 1 ? answerTo(query, { flags: SERVFAIL }) : addressesTo(query, ["10.0.0.1"]),
    ]);
    const resolver = dnsResolver({ servers: [`127.0.0.1:${shaky.address.port}`] });
    const query = { name: "a.test", type: "A", search: false, signal: new AbortController().signal } as const;
    await resolver.resolve(query);
    const before = shaky.queries.length;
    await resolver.resolve(query);
    expect(shaky.queries[before]!.packet.additionals).toMatchObject([{ type: "OPT" }]);
  });

  it("may answer in another case, and through aliases", async () => {
    const answers = [
      { type: "CNAME", name: "NODES.beam.TEST", data: "lb.test" },
      { type: "A", name: "lb.test", data: "10.0.0.1" },
    ] as const;
    const questions = [{ type: "A", name: "NODES.beam.TEST" }] as const;
    expect(await resolve([await server((query) => [answerTo(query, { questions, answers })])])).toEqual(
      found("10.0.0.1"),
    );
  });

  it("that truncates, and fails over TCP, gives a partial answer", async () => {
    const answers = [{ type: "A" as const, name: "nodes.beam.test", data: "10.0.0.1" }];
    const small = await server((query) => [
      answerTo(query, query.over === "udp" ? { flags: TRUNCATED, answers } : { flags: REFUSED }),
    ]);
    expect(await resolve([small])).toEqual({ ...found("10.0.0.1"), partial: true });
  });

  it("that truncates, and has no TCP, gives a partial answer", async () => {
    const answers = [{ type: "A" as const, name: "nodes.beam.test", data: "10.0.0.1" }];
    const small = await server((query) => [answerTo(query, { flags: TRUNCATED, answers })]);
    small.tcpWrite = (socket) => void socket.destroy();
    expect(await resolve([small])).toEqual({ ...found("10.0.0.1"), partial: true });
  });
});
