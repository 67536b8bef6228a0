import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { IsthmusError } from "@isthmus/wire";
import { expect, it, onTestFinished } from "vitest";
import { acceptingRisks } from "../../../../test/support/accepted-risks.ts";
import { freePort } from "../../../../test/support/epmd.ts";
import { missingScopes, reasonOf } from "../../src/cli/check-connections.ts";
import { isthmus } from "./support/isthmus.ts";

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

it("names each function once, and gives a cluster that is away one line", async () => {
  const folder = mkdtempSync(join(tmpdir(), "isthmus-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, "isthmus.yaml");
  const port = await freePort();
  const cluster = (id: string) => ({ node: `in_${id}@127.0.0.1`, cookie: id, epmd: { port } });
  const clusters = { shop: cluster("shop"), billing: cluster("billing") };
  const routes = [
    { from: "shop", to: "billing", function: ["api:a/0", "api:b/0", "api:c/0"], nodes: "billing@127.0.0.1" },
  ];
  writeFileSync(file, acceptingRisks(JSON.stringify({ clusters, routes })), { mode: 0o600 });

  expect((await isthmus(["check", file])).stdout).toContain("api:b/0");
  const { status, stdout } = await isthmus(["check", "--connect", file]);
  expect(stdout).toContain("shop -> billing api:a/0 and 2 more: none of the target nodes could be reached");
  expect(stdout).not.toContain("api:b/0");
  expect(status).toBe(1);
});
