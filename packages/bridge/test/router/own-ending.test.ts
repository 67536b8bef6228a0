import { atom, Pid } from "@isthmus/etf";
import { expect, it, vi } from "vitest";
import { sendOwnEnding } from "../../src/router/relations/endings.ts";
import { NOCONNECTION, SYSTEM_LIMIT } from "../../src/router/relations/reasons.ts";

const WATCHER = new Pid(atom("shop@h"), 1, 0, 1);
const PROXY = new Pid(atom("bridge@h"), 2, 0, 5);

it.each([
  ["noconnection keeps its place among the process's unwritten messages", NOCONNECTION, [PROXY, false]],
  ["system_limit waits for nothing", SYSTEM_LIMIT, [0]],
])("for a monitor that was never forwarded, %s", (_, reason, order) => {
  const down = vi.fn();
  const cluster = { isMirror: () => false, mirrors: new Map() };
  sendOwnEnding(
    {},
    { cluster, connection: { signals: { down } }, own: WATCHER, other: PROXY },
    "ref",
    reason,
  );
  expect(down.mock.calls).toEqual([[PROXY, WATCHER, "ref", reason, ...order]]);
});
