import { atom, Pid } from "@isthmus/etf";
import { expect, it } from "vitest";
import { groupKey } from "../../src/pg/group-key.ts";
import { finish, Groups } from "../../src/pg/groups.ts";
import { completeOptions } from "../../src/pg/options.ts";
import { ScopePeers } from "../../src/pg/scope-peers.ts";

it("a node that reconnects before its old members are removed never has them listed twice", () => {
  const scope = new Pid(atom("far@h"), 1, 0, 7);
  const member = new Pid(atom("far@h"), 2, 0, 7);
  const key = groupKey(atom("news"));
  const sizes = [];
  const monitors = [];
  const queuedRemovals = [];
  const groups = new Groups(() => sizes.push(groups.members(key).length));
  const peers = new ScopePeers({
    ...completeOptions({}),
    groups,
    node: { name: "own@h", connection: () => ({}) },
    process: { alive: true, monitor: (_pid, { onDown }) => monitors.push(onDown) },
    remove: (steps) => queuedRemovals.push(steps),
  });
  const sync = { type: "sync", peer: scope, groups: new Map([[key, [member]]]), refused: 0 };

  finish(peers.receive(sync));
  for (const onDown of monitors.splice(0)) onDown();
  finish(peers.receive(sync));
  for (const steps of queuedRemovals) finish(steps);

  expect(sizes).toEqual([1, 0, 1]);
});
