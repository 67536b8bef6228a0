import { describe, expect, it } from "vitest";
import {
  ANY_NODE,
  COST,
  choiceLines,
  doesBetter,
  readChoice,
  step,
  UNUSED,
} from "../../src/pool/decisions/compare.ts";
import { nextDisconnects } from "../../src/pool/decisions/flapping.ts";
import { isListed } from "../../src/pool/decisions/listing.ts";
import { describeHolds, nextHolds } from "../../src/pool/decisions/rollout.ts";
import { wantsSeat } from "../../src/pool/decisions/seating.ts";
import { waitsToSwitch } from "../../src/pool/decisions/switching.ts";

const own = (parts = {}) => ({ key: "orders", cost: 0, duty: "serve orders", ...parts });
const other = (parts = {}) => ({ bridge: "b@h", cost: 0, isReady: true, ...parts });
const steps = (...all: string[]) => ({ choice: { routes: "same", steps: all } });
const on = (node: string, position = 0, isReady = true) => steps(step(node, position, isReady));
const waiting = (node: string, next: string) => ({
  choice: { ...on(node).choice, next: on(next).choice.steps },
});
const UNFOUND = { unfound: { listed: new Set(["listed"]) } };
const MISSING = { cost: undefined };
const SILENT = { cost: COST.SILENT, isSilent: true };
const TYPO = { pubSubs: [], emptyPubSubs: ["App.Pubsub"] };

it.each([
  ["a lower priority", { cost: 1 }, {}, true],
  ["a higher priority, on an earlier node", on("n2@h"), { cost: 1, ...on("n1@h") }, false],
  ["anything, if we cannot serve", MISSING, SILENT, true],
  ["an earlier name", on("n2@h"), on("n1@h"), true],
  ["the same node", on("n1@h"), on("n1@h"), false],
  ["an earlier place in nodes, with a later name", on("a@h", 10), on("z@h", 9), true],
  ["an earlier node that is stopping", on("n2@h"), on("n1@h", 0, false), false],
  ["an earlier node, with other nodes", on("n2@h"), { choice: { ...on("n1@h").choice, routes: "x" } }, false],
  ["an earlier node that it does not use yet", on("n2@h"), waiting("n2@h", "n1@h"), false],
  ["the node that we are about to use", waiting("n2@h", "n1@h"), on("n1@h"), false],
  ["a wait on a node that we have lost", on("n3@h"), waiting("n2@h", "n1@h"), true],
  ["a function that we do not list, while ours is not found", UNFOUND, { serves: { key: "other" } }, true],
  ["a function that a reload has added here", UNFOUND, { serves: { key: "listed" } }, false],
  ["an older release", on("n2@h"), {}, false],
  ["a weighted route, while we use weight 0", steps(UNUSED, ANY_NODE), steps(ANY_NODE), true],
  ["a PubSub that we do not list, while ours is empty", TYPO, { pubSubs: ["App.PubSub"] }, true],
  ["the PubSub that is empty for us", TYPO, { pubSubs: ["App.Pubsub"] }, false],
  ["a PubSub that we have removed", { pubSubs: ["A"], emptyPubSubs: [] }, { pubSubs: ["A", "B"] }, false],
  ["no PubSub with members", TYPO, {}, false],
])("another bridge with %s", (_, ours, theirs, isBetter) => {
  expect(doesBetter(other(theirs), own(ours))).toBe(isBetter);
  if (isBetter) expect(doesBetter(own(ours), other(theirs))).toBe(false);
});

describe("the list", () => {
  const FLAPS = { isNodeFlapping: true };
  it.each([
    ["has a bridge that nothing can beat at once", {}, undefined, {}, true],
    ["gets a new entry only after the comparison", on("n1@h"), undefined, {}, false],
    ["keeps a changed entry until the comparison", { cost: 1 }, undefined, { wasListed: true }, true],
    [
      "drops a silent entry that cannot be compared",
      SILENT,
      undefined,
      { wasListed: true, cannotRead: true },
      false,
    ],
    ["drops a worse bridge", on("n2@h"), [on("n1@h")], { wasListed: true }, false],
    ["keeps equal bridges", on("n2@h"), [on("n2@h")], {}, true],
    ["keeps its last bridge", { ...SILENT, isFlapping: true }, [], FLAPS, true],
    ["does not take back a bridge that flaps towards the callers", {}, [{}], FLAPS, false],
    ["does not take back a bridge that flaps towards the server", { isFlapping: true }, [{}], {}, false],
    ["does not take it back although it is better", {}, [{ cost: 1 }], FLAPS, false],
    ["drops a flapping bridge for an equal one", {}, [{}], { ...FLAPS, wasListed: true }, false],
    ["does not drop it for a worse one", {}, [{ cost: 1 }], { ...FLAPS, wasListed: true }, true],
    ["takes it back if the other flaps too", {}, [{ isFlapping: true }], FLAPS, true],
    ["takes it back if the other is stopping", {}, [{ cost: COST.LEAVING }], FLAPS, true],
    ["takes it back if the other's nodes are silent", {}, [SILENT], FLAPS, true],
  ])("%s", (_, ours, others, facts, expected) => {
    expect(isListed({ wasListed: false, ...facts, own: own(ours), others: others?.map(other) })).toBe(
      expected,
    );
  });

  it("is not left by all of three bridges, whatever their entries", () => {
    const entries = [{}, { cost: 1 }, SILENT, on("n1@h"), on("n2@h"), steps(UNUSED, ANY_NODE)].flatMap(
      (one) => [false, true].map((isFlapping) => other({ ...one, isFlapping })),
    );
    for (const all of entries.flatMap((a) => entries.flatMap((b) => entries.map((c) => [a, b, c])))) {
      const stays = all.some((one, i) =>
        isListed({ own: one, others: all.toSpliced(i, 1), wasListed: true }),
      );
      expect(stays, JSON.stringify(all)).toBe(true);
    }
  });
});

describe("a new bridge", () => {
  const PRESENT = new Map([["b@h", { isStopping: false, listedOn: ["shop1"] }]]);
  const REPLACED = { nodes: new Set(["shop2"]), bridges: new Map() };
  const observe = (holds, ours, others, facts = {}) =>
    nextHolds(holds, {
      now: 0,
      nodes: new Set(["shop1"]),
      bridges: PRESENT,
      dials: (node) => node === "n1@h",
      ...facts,
      entries: ours === undefined ? [] : [{ own: own(ours), others: others.map(other) }],
    });

  it.each([
    [MISSING, {}, "cannot serve orders, although b@h can"],
    [SILENT, {}, "cannot serve orders, although b@h can"],
    [{ cost: 2 }, { cost: 1 }, "can serve orders only at priority 2, although b@h can at priority 1"],
    [on("n2@h"), on("n1@h"), "cannot serve orders on n1@h, although b@h can"],
    [
      TYPO,
      { pubSubs: ["P"] },
      "cannot serve orders, because App.Pubsub has no members there, while b@h forwards P",
    ],
  ])("with %j is held by %j", (ours, theirs, reason) => {
    expect(describeHolds(observe([], ours, [theirs]))?.split(". If")[0]).toBe(reason);
  });

  it.each([
    ["is not ready itself", MISSING, { isReady: false }],
    ["relies on nodes that dialed it", MISSING, { isInbound: true }],
    ["uses a node that our discovery does not name", on("n2@h"), on("n0@h")],
    ["reaches a node that we need not reach", { ...MISSING, duty: undefined }, {}],
    ["is silent at a better priority", { ...SILENT, cost: COST.SILENT + 1 }, SILENT],
    ["exports more functions of a module", { cost: COST.MISSING, isSum: true }, {}],
  ])("is not held by a bridge that %s", (_, ours, theirs) => {
    expect(observe([], ours, [theirs])).toEqual([]);
  });

  it.each([
    ["the server is away", MISSING, [], { now: 599_000 }, true],
    ["the server has been away for ten minutes", MISSING, [], { now: 600_000 }, false],
    ["the other has done better for a day", MISSING, [{}], { now: 86_400_000 }, true],
    ["a calling node has just gone", { ...MISSING, isAboutCaller: true }, [], { now: 9000 }, true],
    ["a calling node has gone for good", { ...MISSING, isAboutCaller: true }, [], { now: 10_000 }, false],
    ["both have failed over", { cost: 1 }, [{ cost: 1 }], {}, true],
    ["it does as well", {}, [], {}, false],
    ["a reload has removed the route", undefined, [], {}, false],
    ["the other is stopping", MISSING, [], { bridges: new Map([["b@h", { isStopping: true }]]) }, false],
    ["the other has just vanished", MISSING, [], { now: 4000, bridges: new Map() }, true],
    ["the other has gone", MISSING, [], { now: 5000, bridges: new Map() }, false],
    ["it sees no list", MISSING, [], { now: 300_000, nodes: new Set(), bridges: new Map() }, true],
    ["the other has yet to discover the only node", MISSING, [], { now: 60_000, ...REPLACED }, true],
    ["the other has gone together with the only node", MISSING, [], { now: 120_000, ...REPLACED }, false],
  ])("that was held, when %s", (_, ours, others, facts, isHeld) => {
    expect(observe(observe([], MISSING, [{}]), ours, others, facts).length).toBe(Number(isHeld));
  });
});

it.each([
  ["possible", { timesBeaten: 0 }, true],
  ["impossible", { timesBeaten: 0 }, false],
  ["silent", { timesBeaten: 0 }, true],
  ["silent", { timesBeaten: 0, isOutscored: true }, false],
  ["possible", { timesBeaten: 1 }, false],
  ["possible", { timesBeaten: 1, holdsSeat: true }, true],
  ["possible", { timesBeaten: 1, holdsSeat: true, missesNodes: () => true }, false],
  ["possible", { timesBeaten: 2, holdsSeat: true }, false],
  ["possible", { timesBeaten: 2, holdsSeat: true, beatenForMs: 0 }, false],
  ["possible", { timesBeaten: 2, holdsSeat: true, servesClients: true, beatenForMs: 4999 }, true],
  ["possible", { timesBeaten: 2, holdsSeat: true, servesClients: true, beatenForMs: 5000 }, false],
  ["possible", { timesBeaten: 2, servesClients: true, beatenForMs: 0 }, false],
  ["impossible", { timesBeaten: 0, holdsSeat: true, servesClients: true, beatenForMs: 0 }, false],
])("wanting the seat while reachability is %s, with %j", (reachability, facts, expected) => {
  expect(wantsSeat({ reachability, holdsSeat: false, missesNodes: () => false, ...facts })).toBe(expected);
});

it.each([
  ["every 6 s", 6000, false, [0, 5, 10, 20, 30, 30]],
  ["every two minutes", 120_000, false, [0, 0, 0, 0, 0, 0]],
  ["because the node restarts", 6000, true, [0, 0, 0, 0, 0, 0]],
])("the pauses after losing a connection %s", (_, everyMs, restarts, seconds) => {
  let [disconnects, creation] = [undefined, 1];
  const pauses = seconds.map((_, i) => {
    const now = i * everyMs + 2000;
    disconnects = nextDisconnects(disconnects, { type: "down", creation, now: now - 2000 });
    creation += Number(restarts);
    disconnects = nextDisconnects(disconnects, { type: "up", creation, now });
    return (disconnects.pausedUntil - now) / 1000;
  });
  expect(pauses).toEqual(seconds);
});

it.each([
  ["is alone", [], false],
  ["is the first", [on("n2@h"), waiting("n2@h", "n1@h")], true],
  ["is the last", [waiting("n2@h", "n1@h")], false],
  ["sees that another has switched", [on("n2@h"), on("n1@h")], false],
  ["is ahead of a standby", [{ ...on("n2@h"), cost: 1 }], false],
])("a bridge that has found an earlier node and %s", (_, others, waits) => {
  expect(waitsToSwitch(own(waiting("n2@h", "n1@h")), others.map(other))).toBe(waits);
});

it("publishes a wait so that release 0.5 sees only the node in use", () => {
  const { choice } = waiting("n2@h", "n1@h");
  expect(readChoice(choiceLines(choice))).toEqual(choice);
  expect(doesBetter(other(steps(...choiceLines(choice).slice(1))), own(on("n2@h")))).toBe(false);
});
