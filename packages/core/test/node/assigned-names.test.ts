import { expect, it } from "vitest";
import { AssignedNames } from "../../src/node/assigned-names.ts";

const none = (): boolean => false;

it("reuses a name for the same host, with the next creation", () => {
  const names = new AssignedNames();
  const [first, second] = [names.take("a.shop", none), names.take("a.shop", none)];
  expect(first.named).toMatch(/^[0-9A-Z]+@a\.shop$/);
  expect(second.named).not.toBe(first.named);
  names.connected(first);
  names.lost(first.named);
  expect(names.take("b.shop", none).named).toMatch(/@b\.shop$/);
  expect(names.take("a.shop", none)).toMatchObject({ named: first.named, creation: first.creation + 1 });
});

it("does not assign a name that a node has reconnected under", () => {
  const names = new AssignedNames();
  const first = names.take("a", none);
  names.connected(first);
  names.lost(first.named);
  expect(names.take("a", (name) => name === first.named).named).not.toBe(first.named);
  expect(names.take("a", none).named).toBe(first.named);
});

it("keeps a known name when its next node has the wrong cookie, and forgets a new one", () => {
  const names = new AssignedNames();
  const first = names.take("a", none);
  names.refused(first);
  const second = names.take("a", none);
  expect(second.named).not.toBe(first.named);
  names.connected(second);
  names.lost(second.named);
  names.refused(names.take("a", none));
  expect(names.take("a", none)).toMatchObject({ named: second.named, creation: second.creation + 1 });
});
