import { atom, Pid } from "@isthmus/etf";
import { expect, it } from "vitest";
import { OtherWork } from "../../src/tracing/other-work.ts";

it("remembers a server even after many workers, and processes with the same id on other nodes, have answered", () => {
  const work = new OtherWork();
  // Nodes that start in the same second have the same creation.
  const server = new Pid(atom("a@host"), 94, 0, 2);
  work.answered(server);
  for (let id = 0; id < 60_000; id++) work.answered(new Pid(atom("b@host"), id, 0, 2));
  expect([server, new Pid(server.node, 95, 0, 2)].map((pid) => work.hasAnswered(pid))).toEqual([true, false]);
});
