import { describe, expect, it } from "vitest";
import { type Environment, environmentTopology } from "../src/environment.ts";

/** Returns all details of the error as one string. */
function failure(run: () => unknown): { code: string; message: string; everything: string } {
  try {
    run();
  } catch (error) {
    const { code, message, context, cause } = error as Error & { code: string; context: unknown };
    return { code, message, everything: [message, JSON.stringify(context), String(cause)].join("\n") };
  }
  throw new Error("nothing went wrong");
}

describe("the topology of the environment", () => {
  const kubernetes = {
    LIBCLUSTER_KUBERNETES_SELECTOR: "app=shop",
    LIBCLUSTER_KUBERNETES_NODE_BASENAME: "shop",
  };
  const shop = { kubernetes_selector: "app=shop", kubernetes_node_basename: "shop" };

  it.each<[string, Environment, unknown]>([
    ["nothing is set", { PATH: "/bin", LIBCLUSTER_STRATEGY: "", LIBCLUSTER_OF_OURS: "x" }, undefined],
    ["Gigalixir's are", kubernetes, { strategy: "kubernetes", config: shop }],
    [
      "the module is named",
      { ...kubernetes, LIBCLUSTER_STRATEGY: "Elixir.Cluster.Strategy.Kubernetes" },
      { strategy: "Cluster.Strategy.Kubernetes", config: shop },
    ],
    [
      "gossip is meant",
      {
        LIBCLUSTER_MULTICAST_PORT: "45893",
        LIBCLUSTER_MULTICAST_PORT_IF_ADDR: "127.0.0.1",
        LIBCLUSTER_MULTICAST_TTL: "2",
        ISTHMUS_GOSSIP_ALLOWED_NODES: "a@*, b@*",
      },
      {
        strategy: "gossip",
        config: {
          multicast_addr: "230.1.1.251",
          port: 45_893,
          if_addr: "127.0.0.1",
          multicast_ttl: 2,
          allowed_nodes: ["a@*", "b@*"],
        },
      },
    ],
    [
      "both have variables and one is chosen",
      {
        ...kubernetes,
        LIBCLUSTER_STRATEGY: "gossip",
        LIBCLUSTER_MULTICAST_ADDR: "233.252.1.32",
        ISTHMUS_GOSSIP_ALLOWED_NODES: "*",
      },
      { strategy: "gossip", config: { multicast_addr: "233.252.1.32", allowed_nodes: ["*"] } },
    ],
    [
      "only dns_cluster's is",
      { DNS_CLUSTER_QUERY: "shop.internal", LIBCLUSTER_STRATEGY: "" },
      { strategy: "dns-cluster", config: { query: "shop.internal" } },
    ],
    [
      "it is Epmd's",
      { LIBCLUSTER_STRATEGY: "Cluster.Strategy.Epmd" },
      { strategy: "Cluster.Strategy.Epmd", config: { hosts: [] } },
    ],
  ])("is correct when %s", (_when, env, topology) => {
    expect(environmentTopology(env)).toEqual(topology);
  });

  it.each<[Environment, RegExp]>([
    [
      { ...kubernetes, LIBCLUSTER_MULTICAST_TTL: "1" },
      /LIBCLUSTER_STRATEGY is not set, and the other LIBCLUSTER_\* variables belong to different strategies \(gossip and kubernetes\)/,
    ],
    [{ LIBCLUSTER_MULTICAST_PORT: "hunter2" }, /LIBCLUSTER_MULTICAST_PORT must be a whole number/],
    [{ LIBCLUSTER_MULTICAST_TTL: "1" }, /ISTHMUS_GOSSIP_ALLOWED_NODES is not set/],
    [{ LIBCLUSTER_STRATGY: "hunter2" }, /LIBCLUSTER_STRATGY is unknown. Did you mean LIBCLUSTER_STRATEGY\?/],
  ])("is refused for %j", (env, message) => {
    const { code, message: said, everything } = failure(() => environmentTopology(env));
    expect(code).toBe("ENVIRONMENT_INVALID");
    expect(said).toMatch(message);
    expect(everything).not.toContain("hunter2");
  });
});
