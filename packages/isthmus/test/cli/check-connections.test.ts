import { IsthmusError } from "@isthmus/wire";
import { expect, it } from "vitest";
import { missingScopes, reasonOf } from "../../src/cli/check-connections.ts";

it("reports pg scopes that none of a cluster's reachable nodes runs", () => {
  const asked = [
    { cluster: "shop", node: "shop1@h", names: new IsthmusError("NODE_NOT_REGISTERED", "No.") },
    { cluster: "billing", node: "billing1@h", names: ["kernel_sup"] },
    { cluster: "billing", node: "billing2@h", names: ["kernel_sup", "Elixir.Shop.Groups"] },
  ];
  const missing = (...scopes: string[]) =>
    missingScopes(
      scopes.map((scope) => ({ from: "shop", to: "billing", scope, groups: ["*"] })),
      asked,
    );
  expect(missing("Shop.Groups", "Elixir.Shop.Groups")).toEqual([]);
  expect(missing("Shop.Grops", "Shop.Grops")).toEqual([
    "no node of billing runs the pg scope Shop.Grops. Did you mean Shop.Groups?",
  ]);
});

it("explains that a node's allow list rejects the check's temporary node name", () => {
  const clusters = { shop: { node: "to_billing@10.0.0.5", cookie: "c" } };
  const said = (code: string) => reasonOf(new IsthmusError(code, "Refused."), { clusters }, "shop");
  expect(said("HANDSHAKE_NOT_ALLOWED")).toMatch(
    /certain names .*Make sure that the node accepts to_billing@10\.0\.0\.5/,
  );
  expect(said("EPMD_UNREACHABLE")).toBe("Refused. (EPMD_UNREACHABLE)");
});
