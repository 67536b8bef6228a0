// A rolling upgrade stops the next bridge as soon as this one is ready.
import { expect, it } from "vitest";
import { readiness } from "../../src/admin/readiness.ts";
import { RUNNING } from "./sample.ts";

it("a bridge with a healthy cluster is not ready until its pool says so", () => {
  const own = { shop: { node: "bridge@10.0.0.5", cookie: "biscuit" } };
  const verdict = (unready: string | undefined) => {
    const { pool, clusters } = RUNNING.bridge!;
    const bridge = {
      ...RUNNING.bridge!,
      clusters: [{ ...clusters[0]!, id: "shop" }],
      pool: { ...pool!, clusters: [{ ...pool!.clusters[0]!, cluster: "shop", unready }] },
    };
    return readiness(own, { ...RUNNING, bridge });
  };
  expect(verdict(undefined)).toMatchObject({ ready: true, reasons: [] });
  const reason = "is not listed yet";
  expect(verdict(reason)).toMatchObject({ ready: false, reasons: [{ cluster: "shop", reason }] });
});
