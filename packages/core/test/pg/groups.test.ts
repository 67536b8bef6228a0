import { atom, equals, Pid, type Term, tuple } from "@isthmus/etf";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { groupKey, groupOf } from "../../src/pg/group-key.ts";
import { finish, Groups, MemberSource, type PgEvent, SourceLimits } from "../../src/pg/groups.ts";
import { pids as text } from "./pg-node.ts";

const NAMES: readonly Term[] = [atom("a"), "a", 1];
const PIDS = [1, 2, 3].map((id) => new Pid(atom("n@h"), id, 0, 5));

const some = fc.array(fc.constantFrom(...PIDS), { maxLength: 4 });
const step = fc.record({
  source: fc.nat(2),
  name: fc.nat(NAMES.length - 1),
  act: fc.constantFrom("add", "remove", "replace" as const),
  pids: some,
  more: some,
});

it("members, events and counts agree with a plain list of memberships, for any operations", async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), fc.constantFrom(5, 1000), (steps, maxMembers) => {
      const told: PgEvent[] = [];
      const groups = new Groups((event) => void told.push(event));
      const sources = [0, 1, 2].map((i) => new MemberSource(`n${i}@h`, new SourceLimits(maxMembers, 10_000)));
      const model: Pid[][][] = sources.map(() => NAMES.map(() => []));
      const size = (source: number): number => model[source]!.flat().length;
      for (const { source: at, name, act, pids, more } of steps) {
        const source = sources[at]!;
        const of = model[at]!;
        const key = groupKey(NAMES[name]!);
        const add = (list: Pid[], added: readonly Pid[]): number => {
          const taken = added.slice(0, maxMembers - size(at));
          list.push(...taken);
          return added.length - taken.length;
        };
        if (act === "add") expect(groups.add(source, key, pids)).toBe(add(of[name]!, pids));
        else if (act === "remove") {
          const removed = groups.remove(source, key, pids);
          const expected = pids.filter((pid) => take(of[name]!, pid));
          expect(text(removed)).toBe(text(expected));
        } else if (maxMembers === 1000) {
          const next = (name + 1) % NAMES.length;
          const wanted = [pids, more].map((list, i) => [[name, next][i]!, list] as const);
          const byKey = new Map(wanted.map(([i, list]) => [groupKey(NAMES[i]!), list]));
          const refused = finish(groups.replace(source, byKey));
          expect(refused).toBe(0);
          for (const i of NAMES.keys()) of[i] = [...(wanted.find(([each]) => each === i)?.[1] ?? [])];
        }
      }
      const all = NAMES.map((_, name) => model.flatMap((of) => of[name]!));
      for (const [name, group] of NAMES.entries()) {
        const key = groupKey(group);
        expect(text(groups.members(key))).toBe(text(all[name]!));
        const byNode = groups.membersByNode(key);
        expect(text([...byNode.values()].flat())).toBe(text(all[name]!));
        for (const [i, source] of sources.entries()) {
          expect(text(groups.members(key, source))).toBe(text(model[i]![name]!));
          expect(text(byNode.get(source.node) ?? [])).toBe(text(model[i]![name]!));
          expect(source.size).toBe(size(i));
          expect([...source.groups.keys()].reduce((sum, each) => sum + groupOf(each).size, 0)).toBe(
            source.nameBytes,
          );
        }
        const events: Pid[] = [];
        for (const event of told.filter((each) => equals(each.group, group))) {
          expect(event.pids.length).toBeGreaterThan(0);
          if (event.type === "join") events.push(...event.pids);
          else for (const pid of event.pids) expect(take(events, pid)).toBe(true);
        }
        expect(text(events)).toBe(text(all[name]!));
      }
      expect([...groups.keys()].length).toBe(all.filter((members) => members.length > 0).length);
    }),
  );
});

it("a group name is charged for the memory of its elements, not for their encoded size", () => {
  const groups = new Groups(() => undefined);
  const source = new MemberSource("n@h", new SourceLimits(10, 10_000));
  const name = (elements: number): string => groupKey(Array<Term>(elements).fill(tuple()));
  expect([100, 200].map((elements) => groups.add(source, name(elements), PIDS))).toEqual([0, 3]);
  expect([...groups.keys()]).toEqual([name(100)]);
});

it("after many sources have used up their limits, later sources get a hundredth", () => {
  const groups = new Groups(() => undefined);
  const limits = new SourceLimits(200, 10_000);
  const sources = Array.from({ length: 11 }, (_, i) => new MemberSource(`n${i}@h`, limits));
  const many = Array<Pid>(200).fill(PIDS[0]!);
  expect(sources.map((source) => groups.add(source, groupKey(1), many))).toEqual([...Array(10).fill(0), 198]);
  finish(groups.replace(sources[0]!, new Map()));
  expect(groups.add(sources[10]!, groupKey(1), many)).toBe(2);
});

function take(from: Pid[], pid: Pid): boolean {
  const at = from.indexOf(pid);
  if (at >= 0) from.splice(at, 1);
  return at >= 0;
}
