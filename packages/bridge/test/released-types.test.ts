// This file is type-checked. Programs written before function routes existed read `name` from every route,
// and must still compile.
import { type BridgeOptions, type CheckedOptions, checkOptions, type ReloadOptions } from "@isthmus/bridge";
import type { Explained } from "@isthmus/bridge/policy";
import { expect, it } from "vitest";

const own = (node: string) => ({ node, cookie: `a-long-cookie-of-${node}` });
const between = { from: "shop", to: "billing", nodes: ["billing1@h"] };
const options: BridgeOptions = {
  clusters: { shop: own("to_billing@h"), billing: own("to_shop@h") },
  routes: [{ ...between, name: "orders" }],
};

it("the released option types have a name in every route, and the functions also accept function routes", () => {
  const namesOf = ({ routes }: BridgeOptions | ReloadOptions | CheckedOptions | Explained): string[] =>
    routes.map(({ name }) => name);
  expect(namesOf(options)).toEqual(["orders"]);
  expect(checkOptions({ ...options, routes: [{ ...between, function: "Billing.Api.*" }] })).toEqual([]);
});
