import { hostname } from "node:os";
import { atom } from "@isthmus/etf";
import { expect, it, vi } from "vitest";
import { closeIfMoved } from "../../src/health/moved-host.ts";

const answer =
  (...addresses: string[]) =>
  async () =>
    addresses.map((address) => ({ address }));
const ELSEWHERE = answer("10.0.0.2");

function connectionWith(fields: object = {}) {
  const usual = { peer: atom("shop@web.test"), dialedHost: "web.test", remoteAddress: "10.0.0.1" };
  return { ...usual, chunksRead: 0, close: vi.fn(), ...fields };
}

it.each([
  ["closes if its address is gone from the answer", {}, ELSEWHERE, 1],
  ["closes if its IPv6 address is gone", { remoteAddress: "fd00::1" }, answer("fd00::2"), 1],
  ["stays if its address is one of several", {}, answer("10.0.0.2", "10.0.0.1"), 0],
  ["stays if its address is spelled differently", { remoteAddress: "fd00::a" }, answer("FD00:0::0A"), 0],
  ["stays if the lookup fails", {}, () => Promise.reject(new Error("no answer")), 0],
  ["stays if the node has dialed the bridge", { dialedHost: undefined }, ELSEWHERE, 0],
  ["stays if the bridge has dialed an address", { dialedHost: "10.0.0.1" }, ELSEWHERE, 0],
  ["stays on the bridge's own machine", { dialedHost: hostname() }, answer("127.0.0.1"), 0],
])("a silent node's connection %s", async (_, fields, resolve, closes) => {
  const connection = connectionWith(fields);
  await closeIfMoved(connection, resolve);
  expect(connection.close).toHaveBeenCalledTimes(closes);
});

it("a node that answers during the lookup keeps its connection", async () => {
  const connection = connectionWith();
  const checked = closeIfMoved(connection, ELSEWHERE);
  connection.chunksRead++;
  await checked;
  expect(connection.close).not.toHaveBeenCalled();
});
