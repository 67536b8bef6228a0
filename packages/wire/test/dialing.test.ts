import { once } from "node:events";
import { type AddressInfo, connect, createServer, type LookupFunction } from "node:net";
import { expect, it } from "vitest";
import { DIAL_OPTIONS, dialWithin, nameCauses } from "../src/dialing.ts";

it("names the failure of each address", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  await once(server.close(), "close");
  const addresses = [
    { address: "127.0.0.1", family: 4 },
    { address: "::1", family: 6 },
  ];
  const lookup: LookupFunction = (_host, _options, found) => found(null, addresses);
  const socket = connect({ ...DIAL_OPTIONS, host: "two.test", port, lookup }).once("error", nameCauses);
  const [error] = await once(socket, "error");
  expect(error.message).toMatch(/ECONNREFUSED 127\.0\.0\.1:\d+; .* ::1:/);
});

it.each([
  [0, 10],
  [1000 / 6, 83],
  [500, 250],
  [5000, 700],
  [15_000, 1500],
  [Infinity, 1500],
])("a request of %d ms gives each address %d ms", (timeoutMs, attemptMs) => {
  expect(dialWithin(timeoutMs)).toEqual({ autoSelectFamilyAttemptTimeout: attemptMs });
});
