import type { Connection, HiddenNode } from "@isthmus/core";
import { atom } from "@isthmus/etf";
import { IsthmusError, type Logger } from "@isthmus/wire";
import { beforeEach, describe, expect, it } from "vitest";
import { FakeClock } from "../../../../test/support/fake-clock.ts";
import { CreationMap } from "../../src/identity/creation-map.ts";
import { type ClusterNames, Translator } from "../../src/identity/translator.ts";
import { Mirror } from "../../src/mirror/mirror.ts";
import type { Router } from "../../src/router/router.ts";

const NODE = atom("billing1@h");

let clock: FakeClock;
/** The calls made on the mirror's node, in order. */
let done: string[];
let logged: string[];
let shop: Router;
/** Completes the pending attempt to start. */
let start: { readonly succeed: () => void; readonly fail: (code?: string) => void };

beforeEach(() => {
  clock = new FakeClock();
  done = [];
  logged = [];
  shop = cluster("shop", "bridge@h");
});

function cluster(id: string, name: string): Router {
  const self = atom(name);
  const map = new CreationMap<ClusterNames>(self, Buffer.alloc(32), 1000, 100);
  const names = { id, self, creation: 7, map, mirrors: new Map(), trusts: () => false, creationOf: () => 0 };
  const direction = (to: ClusterNames) => ({ translator: new Translator(names, to) });
  return { ...names, direction } as unknown as Router;
}

async function mirror(): Promise<Mirror> {
  const note =
    (level: string): Logger["info"] =>
    ({ reason = "" }, message) =>
      void logged.push(`${level}: ${message} ${reason}`.trim());
  const connection = { peer: NODE, peerCreation: 3 } as Connection;
  const node = {
    port: 9200,
    deregister: async () => void done.push("deregister"),
    close: async () => void done.push("close"),
  } as unknown as HiddenNode;
  const one = new Mirror({
    from: shop,
    to: cluster("billing", "billing_bridge@h"),
    connection,
    name: "billing1@shop",
    dials: false,
    visible: false,
    onNode: () => undefined,
    startMirrorNode: () =>
      new Promise((resolve, reject) => {
        start = {
          succeed: () => resolve(node),
          fail: (code = "LISTEN_FAILED") => reject(new IsthmusError(code, "No.")),
        };
      }),
    logger: { debug: note("debug"), info: note("info"), warn: note("warn"), error: note("error") } as Logger,
    clock,
  });
  await settled();
  return one;
}

const settled = () => new Promise<void>((resolve) => setImmediate(resolve));

describe("a mirror", () => {
  it("holds back the signals of its node only until it has started", async () => {
    const one = await mirror();
    expect(shop.map.settlingCount).toBe(1);
    start.succeed();
    await settled();
    expect(shop.map.settlingCount).toBe(0);
    expect([one.port, shop.mirrors.size, clock.pending]).toEqual([9200, 1, 0]);
    await one.leave();
    expect([done.at(-1), shop.mirrors.size]).toEqual(["deregister", 1]);
    await one.close();
    expect([done.at(-1), shop.mirrors.size]).toEqual(["close", 0]);
  });

  it("does not start after leave", async () => {
    const one = await mirror();
    const left = one.leave();
    start.succeed();
    await left;
    await settled();
    expect(done.at(-1)).toBe("close");
    expect([one.port, shop.mirrors.size, clock.pending]).toEqual([undefined, 0, 0]);
    expect(logged).toEqual([]);
    await one.close();
  });

  it("is not retried after leave", async () => {
    const one = await mirror();
    start.fail();
    await settled();
    expect(logged).toEqual([expect.stringMatching(/^error: mirror start failed/)]);
    expect(clock.pending).toBe(1);
    await one.leave();
    expect(clock.pending).toBe(0);
  });

  it("suggests a different name when a running node has the same name", async () => {
    const one = await mirror();
    start.fail("EPMD_NAME_TAKEN");
    await settled();
    expect(logged).toEqual([expect.stringContaining('as: "{name}_mirror@shop"')]);
    await one.leave();
  });

  it.each(["leave", "close"] as const)("that fails after %s logs nothing", async (end) => {
    const one = await mirror();
    const ended = one[end]();
    start.fail();
    await ended;
    await settled();
    expect([logged, clock.pending]).toEqual([[], 0]);
  });

  it("that is slow to start holds back its node for two seconds at most", async () => {
    const one = await mirror();
    clock.advance(2000);
    await settled();
    expect([shop.map.settlingCount, shop.mirrors.size]).toEqual([0, 0]);
    start.succeed();
    await settled();
    expect([shop.mirrors.size, clock.pending]).toEqual([1, 0]);
    await one.close();
  });

  it("starts at the second attempt", async () => {
    const one = await mirror();
    start.fail();
    await settled();
    clock.advance(250);
    await settled();
    start.succeed();
    await settled();
    expect([shop.map.settlingCount, shop.mirrors.size]).toEqual([0, 1]);
    await one.close();
  });
});
