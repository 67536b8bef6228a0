import { atom } from "@isthmus/etf";
import { expect, it, onTestFinished } from "vitest";
import type { RemoteCalls } from "../../src/calls/erpc.ts";
import { hasFix, learnRelease, PRIORITIES } from "../../src/calls/release.ts";
import type { Connection } from "../../src/net/connection.ts";

it.each([
  ["13.1.5", false],
  ["13.2.2.4", false],
  ["13.2.2.5", true],
  ["13.2.2.10", true],
  ["14.0.2", false],
  ["14.1.1", false],
  ["14.2", true],
  ["14.2.5.4", true],
  ["15.0", true],
])("erts %s", (version, isFixed) => {
  expect(hasFix(version)).toBe(isFixed);
});

it("priority messages need a later version", () => {
  const versions = ["16.4", "17.0", "17.0.5", "17.0.6", "17.1", "18.0"];
  expect(versions.filter((version) => hasFix(version, PRIORITIES))).toEqual(["17.0.6", "17.1", "18.0"]);
});

it.each([
  ["16.4", false],
  ["17.1", true],
])("erts %s is asked after the first large priority message", async (version, isFixed) => {
  const signals = {
    fragmentsAliases: true,
    fragmentsPriorities: false,
    onWholeMessage: (): void => undefined,
  };
  const calls = { call: async () => [...Buffer.from(version)] };
  learnRelease({ isBeam: true, signals } as unknown as Connection, calls as unknown as RemoteCalls);
  signals.onWholeMessage();
  await new Promise(setImmediate);
  expect(signals).toMatchObject({ fragmentsAliases: true, fragmentsPriorities: isFixed });
});

it("a peer that answers with something other than a version does no harm", async () => {
  const unhandled: unknown[] = [];
  const note = (error: unknown): void => void unhandled.push(error);
  process.on("unhandledRejection", note);
  onTestFinished(() => void process.off("unhandledRejection", note));
  const signals = { fragmentsAliases: false, onWholeMessage: (): void => undefined };
  const calls = { call: async () => atom("none") };
  learnRelease(
    { isBeam: true, peer: atom("a@h"), signals } as unknown as Connection,
    calls as unknown as RemoteCalls,
  );
  signals.onWholeMessage();
  await new Promise(setImmediate);
  expect(unhandled).toEqual([]);
  expect(signals.fragmentsAliases).toBe(false);
});
