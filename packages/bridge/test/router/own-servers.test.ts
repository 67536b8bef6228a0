// Which receivers get a request that only resembles one of OTP's. test/attacks/own-servers.test.ts has real
// ones.
import { parseTerm } from "@isthmus/etf";
import { expect, it } from "vitest";
import { BRIDGE, ROUTE, startTwoClusters } from "./two-clusters.ts";

const request = parseTerm("{get_cookie, 7}");
const untrusted = { atoms: ["get_cookie"] };

it.each([
  ["an exact name", true, { routes: [ROUTE] }],
  ["an exact name that is exported as one of OTP's", true, { routes: [{ ...ROUTE, as: "auth" }] }],
  ["one of OTP's names under another", false, { routes: [{ ...ROUTE, name: "auth", as: "orders" }] }],
  ["a pattern", false, { routes: [{ ...ROUTE, name: "order*" }] }],
  [
    "a pattern and an exact rule",
    false,
    { routes: [{ ...ROUTE, name: "order*" }], policy: [{ action: "allow", names: ["orders"] }] },
  ],
  ["an untrusted caller", false, { routes: [ROUTE], untrusted: { shop: untrusted } }],
  ["an untrusted server", false, { routes: [ROUTE], untrusted: { billing: untrusted } }],
])("with %s, it arrives: %s", async (_what, arrives, options) => {
  await using two = await startTwoClusters(options);
  two.billing1.serve("auth", { call: (given) => given });
  const address = { name: options.routes[0].as ?? "orders", node: BRIDGE };

  expect(await two.shop1.call(address, 1)).toBe(1);
  expect(await two.shop1.call(address, request).catch(() => "denied")).toEqual(arrives ? request : "denied");
});
