import { describe, expect, it } from "vitest";
import { joinedClusters, linkName } from "../../src/plan/joined-clusters.ts";
import type { BridgeOptions } from "../../src/plan/options.ts";

const own = { node: "bridge@h", cookie: "c" };
const trunk = (site: string, ...sites: string[]): NonNullable<BridgeOptions["trunk"]> => ({
  site,
  sites: Object.fromEntries(sites.map((name) => [name, { secret: "x" }])),
});

describe("joined clusters", () => {
  it("both sides give the nodes and the link the same names", () => {
    const [north] = joinedClusters({
      clusters: { shop: own, billing: { site: "south" } },
      trunk: trunk("north", "south"),
    });
    const [south] = joinedClusters({
      clusters: { billing: own, other: own, customers: { site: "north", joins: "billing", as: "shop" } },
      trunk: trunk("south", "north"),
    });
    expect(north).toEqual({
      id: "billing",
      site: "south",
      own: "shop",
      remote: "billing",
      node: "isthmus-shop@north",
      peer: "isthmus-billing@south",
    });
    expect(south).toMatchObject({ id: "customers", node: north!.peer, peer: north!.node });
    expect([linkName(north!, true), linkName(south!, false)]).toEqual(["shop billing", "shop billing"]);
    expect([linkName(north!, false), linkName(south!, true)]).toEqual(["billing shop", "billing shop"]);
  });

  it("names with special characters stay distinct, and are valid node names", () => {
    const joined = joinedClusters({
      clusters: {
        "a b": own,
        "a=20b": { site: "ü @x", joins: "a b" },
        "a b.": { site: "ü @x", joins: "a b" },
      },
      trunk: trunk("n/", "ü @x"),
    });
    expect(joined.map(({ peer }) => peer)).toEqual([
      "isthmus-a=3d20b@=c3=bc=20=40x",
      "isthmus-a=20b.@=c3=bc=20=40x",
    ]);
    expect(linkName(joined[0]!, true)).toBe("a=20b a=3d20b");
  });
});
