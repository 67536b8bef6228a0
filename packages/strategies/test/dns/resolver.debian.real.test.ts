import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { freePort } from "../../../../test/support/epmd.ts";
import { type Knot, startKnot } from "../../../../test/support/knot.ts";
import { type DnsRecordType, dnsResolver } from "../../src/dns/resolver.ts";

// Tests records, changes, aliases, and negative and large answers against a real name server.
let knot: Knot;
beforeAll(async () => {
  knot = await startKnot({
    records: [
      "nodes 7 A 127.0.0.11",
      "nodes 7 A 127.0.0.12",
      "nodes 9 AAAA fd00::1:0:0:0:3",
      "_app._tcp 8 SRV 0 10 4370 a",
      "_app._tcp 8 SRV 5 20 4371 b.beam.test.",
      "a 5 A 127.0.0.11",
      "b 5 A 127.0.0.12",
      "alias 3 CNAME second",
      "second 30 CNAME nodes",
      "dangling 3 CNAME nothing",
      ...Array.from({ length: 200 }, (_, i) => `many 5 A 127.1.0.${i + 1}`),
    ],
  });
});
afterAll(() => knot?.stop());

const ask = async (name: string, type: DnsRecordType, options = {}) => {
  const resolver = dnsResolver({ servers: [knot.server], timeoutMs: 3000, ...options });
  const answer = await resolver.resolve({ name, type, search: false, signal: new AbortController().signal });
  return { ...answer, hosts: [...answer.hosts].sort() };
};
const found = (...hosts: string[]) => ({ outcome: "found", hosts });

describe("the resolver with a real name server", () => {
  it("finds addresses, written as Erlang does, and the targets of SRV records", async () => {
    expect(await ask("nodes.beam.test", "A")).toEqual(found("127.0.0.11", "127.0.0.12"));
    expect(await ask("NODES.Beam.test.", "AAAA")).toEqual(found("fd00:0:0:1::3"));
    expect(await ask("_app._tcp.beam.test", "SRV")).toEqual(found("a.beam.test", "b.beam.test"));
    expect((await ask("many.beam.test", "A")).hosts).toHaveLength(200);
  });

  it("distinguishes missing names from missing records, and follows aliases", async () => {
    expect(await ask("nothing.beam.test", "A")).toEqual({ outcome: "nxdomain", hosts: [] });
    expect(await ask("a.beam.test", "SRV")).toEqual({ outcome: "nodata", hosts: [] });
    expect(await ask("alias.beam.test", "A")).toEqual(found("127.0.0.11", "127.0.0.12"));
    expect(await ask("dangling.beam.test", "A")).toMatchObject({ outcome: "nxdomain" });
  });

  it("sees changes at once", async () => {
    await knot.change({ set: ["moving 60 A 127.0.0.21", "moving 60 A 127.0.0.22"] });
    expect(await ask("moving.beam.test", "A")).toEqual(found("127.0.0.21", "127.0.0.22"));
    await knot.change({ unset: ["moving A 127.0.0.21"], set: ["moving 60 A 127.0.0.23"] });
    expect(await ask("moving.beam.test", "A")).toEqual(found("127.0.0.22", "127.0.0.23"));
    await knot.change({ unset: ["moving A"] });
    expect(await ask("moving.beam.test", "A")).toMatchObject({ outcome: "nxdomain" });
  });

  it("handles a server that is silent, stopped, and restarted", async () => {
    await knot.pause();
    const silent = ask("nodes.beam.test", "A", { timeoutMs: 50, attempts: 2 });
    await expect(silent).rejects.toMatchObject({ context: { reason: "TIMEOUT" } });
    knot.resume();
    await knot.stop();
    await expect(ask("nodes.beam.test", "A")).rejects.toMatchObject({ code: "DISCOVERY_FAILED" });
    await knot.start();
    expect((await ask("nodes.beam.test", "A")).hosts).toHaveLength(2);
  });

  it("uses the next server when the first is down or refuses", async () => {
    const gone = `127.0.0.1:${await freePort()}`;
    expect((await ask("nodes.beam.test", "A", { servers: [gone, knot.server] })).hosts).toHaveLength(2);
    const other = await startKnot({ zone: "other.test" });
    const servers = [other.server, knot.server];
    expect((await ask("nodes.beam.test", "A", { servers })).hosts).toHaveLength(2);
    await other.stop();
  });
});
