import { atom } from "@isthmus/etf";
import { expect, it } from "vitest";
import { FakeClock } from "../../../../test/support/fake-clock.ts";
import { UnfoundNodes } from "../../src/connections/unfound-nodes.ts";

function start(restricted?: object) {
  const clock = new FakeClock();
  const unfound = new UnfoundNodes(clock);
  const connected = new Set([atom("a@h"), atom("b@h")]);
  const cluster = {
    restricted,
    connected,
    dials: (name) => name === "listed@h",
    isOwnName: (name) => name === "mirror@h",
  };
  const answer = (node: string, peers: string[]) =>
    unfound.record(
      cluster,
      atom(node),
      peers.map((peer) => atom(peer)),
    );
  return { clock, connected, answer, listed: () => unfound.of(cluster) };
}

it("lists a peer until it is connected, has left, or has not been seen for a while", () => {
  const { clock, connected, answer, listed } = start();
  answer("a@h", ["b@h", "listed@h", "mirror@h", "x@h", "y@h"]);
  answer("b@h", ["z@h", "x@h"]);
  expect(listed()).toEqual(["x@h", "y@h", "z@h"]);

  connected.add(atom("x@h"));
  answer("a@h", []);
  expect(listed()).toEqual(["z@h"]);

  clock.advance(15_000);
  expect(listed()).toEqual([]);
});

it.each([
  ["20 names of a cluster", undefined, 20],
  ["no name of an untrusted cluster", {}, 0],
])("lists at most %s", (_, restricted, count) => {
  const { answer, listed } = start(restricted);
  for (const node of ["a@h", "b@h"])
    answer(
      node,
      Array.from({ length: 100 }, (_, i) => `${i}${node}`),
    );
  expect(listed()).toHaveLength(count);
});
