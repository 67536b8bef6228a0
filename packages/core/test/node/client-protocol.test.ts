import { parseTerm } from "@isthmus/etf";
import { expect, it } from "vitest";
import { readFlowReport, writeFlowReport } from "../../src/node/client-protocol.ts";

const UNCOUNTED = { here: 0, elsewhere: 0 };

it.each([
  ["[flowing, 2, 0]", { state: "flowing", here: 2, elsewhere: 0 }],
  ["[changing, 0, 1]", { state: "changing", here: 0, elsewhere: 1 }],
])("the report %s is read, and passed on unchanged", (text, report) => {
  expect(readFlowReport(parseTerm(text))).toEqual(report);
  expect(writeFlowReport(report)).toEqual(parseTerm(text));
});

it.each(["1", "-1, 1", "1, 0.5", "1, many"])("the counts %s are ignored", (counts) => {
  expect(readFlowReport(parseTerm(`[flowing, ${counts}]`))).toEqual({ state: "flowing", ...UNCOUNTED });
});

it("a state of a later release counts as stopped", () => {
  expect(readFlowReport(parseTerm("[unknown, 1, 1]")).state).toBe("stopped");
});
