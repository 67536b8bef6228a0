// What a released bridge has stored must open in every later release. The files are frozen, so these tests
// fail even if a format's writer and reader change together.
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { atom, Pid } from "@isthmus/etf";
import { describe, expect, it, onTestFinished } from "vitest";
import { FakeClock } from "../../../test/support/fake-clock.ts";
import { root } from "../../../test/support/pages.ts";
import { type ClusterNames, Translator } from "../../bridge/src/identity/translator.ts";
import { StateFile } from "../../bridge/src/runtime/state-file.ts";
import { Loopback } from "../../bridge/test/loopback.ts";
import { compare } from "../src/contract/compare.ts";
import { readContract } from "../src/contract/read.ts";
import { RecordStore } from "../src/lease/record-store.ts";
import { LeaseApi } from "./lease/lease-api.ts";

const STORED = join(root, "test/vectors/stored");
/** The process that the frozen proxy pids stand for. */
const OWN = new Pid(atom("shop1@h"), 60, 0, 7);

/** Returns the pid that the shop gets when billing sends a proxy pid back. */
function sentBack(state: StateFile, [node, ...numbers]: [string, number, number, number]): Pid {
  const clusters = new Map<string, ClusterNames>();
  for (const id of ["shop", "billing"]) {
    const self = atom(`bridge@${id}`);
    const map = state.map(id, self, 65_536);
    clusters.set(id, { self, creation: 9, map, creationOf: () => OWN.creation, trusts: () => false });
  }
  state.restore(clusters);
  return new Translator(clusters.get("billing")!, clusters.get("shop")!).pid(new Pid(atom(node), ...numbers));
}

describe.each(readdirSync(STORED))("format %s", (format) => {
  const frozen = (name: string): string => readFileSync(join(STORED, format, name), "utf8");
  const proxies = JSON.parse(frozen("proxies.json"));

  function privateCopy(name: string): string {
    const folder = mkdtempSync(join(tmpdir(), "isthmus-stored-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    writeFileSync(join(folder, name), frozen(name), { mode: 0o600 });
    return join(folder, name);
  }

  it("a proxy pid from the state file still works", () => {
    expect(sentBack(new StateFile(privateCopy("state.json")), proxies.state)).toEqual(OWN);
  });

  it("the lease is respected until it expires, and a proxy pid from it still works", async () => {
    const clock = new FakeClock();
    const api = new LeaseApi(clock);
    api.lease = JSON.parse(frozen("lease.json"));
    const store = new RecordStore(api.way(), { name: "bridge", clock }, 1000, { name: "API", advice: {} });

    expect(await store.tryAcquire()).toBeUndefined();
    clock.advance(9000);
    expect(await store.tryAcquire()).toBeUndefined();
    clock.advance(2000);
    expect(await store.tryAcquire()).toBeDefined();

    const state = new StateFile(undefined, { secret: "a secret that both bridges have", store });
    expect(sentBack(state, proxies.lease)).toEqual(OWN);
  });

  it.each(["\n", "\r\n"])("a contract opens whole with the line end %j, and still finds a break", (end) => {
    const text = frozen("billing.contract");
    const contract = readContract(text.replaceAll("\n", end), "billing.contract");
    const count = (keyword: string): number => text.split(`\n${keyword} `).length - 1;
    const sizes = [contract.calls.size, contract.types.bodies.size, contract.gaps.size];
    expect(sizes).toEqual(["call", "type", "gap"].map(count));

    const findings = (now: string): string[] => [...compare(contract, readContract(now, "")).keys()];
    expect(findings(text)).toEqual([]);
    expect(findings(text.replace("cents: pos_integer", "cents: 1..9"))).toEqual([
      expect.stringContaining("argument 1, at %Billing.Order{}.cents, no longer accepts pos_integer"),
    ]);
  });

  it("the record of people keeps its lines, and gets more of the same form", async () => {
    const record = privateCopy("people.jsonl");
    await using all = new Loopback();
    await all.bridge(["shop"], {
      trunk: { site: "prod", sites: {}, listen: { host: "127.0.0.1", port: 0 } },
      people: { cluster: "shop", record, allow: { alice: { secret: "a secret that only alice has" } } },
    });

    const [before, now] = [frozen("people.jsonl"), readFileSync(record, "utf8")];
    expect(now.slice(0, before.length)).toBe(before);
    const first = JSON.parse(before.split("\n")[0]!);
    expect(JSON.parse(now.slice(before.length))).toEqual({ ...first, time: expect.any(String) });
  });
});
