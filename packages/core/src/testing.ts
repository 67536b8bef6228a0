/**
 * Nodes for tests of programs that talk to a BEAM. They need neither Erlang nor epmd.
 * @module @isthmus/core/testing
 */
import { type StaticEndpoint, staticResolver } from "@isthmus/epmd-client";
import { type Atom, atom } from "@isthmus/etf";
import { type HiddenNode, startNode } from "./node/node.ts";
import type { NodeOptions } from "./node/options.ts";
import { findPhoenixPubSub } from "./pg/phoenix-pubsub.ts";
import { OK } from "./process/atoms.ts";
import { raise } from "./process/exit-reason.ts";

/**
 * A cluster that runs inside the test process. Its nodes listen on free ports of 127.0.0.1.
 *
 * @example
 * ```ts
 * await using cluster = new TestCluster();
 * const shop = await cluster.start("shop1"); // stands in for the BEAM node shop1@127.0.0.1
 * shop.serve("MyApp.Orders", { call: () => 42 });
 * const node = await startNode({ name: "js@127.0.0.1", ...cluster.options }); // the program under test
 * await node.call({ name: "MyApp.Orders", node: shop.name }, 1); // 42
 * ```
 */
export class TestCluster implements AsyncDisposable {
  /** Pass these options to the node under test so that it can find this cluster's nodes. */
  readonly options: Required<Pick<NodeOptions, "cookie" | "listen" | "epmd" | "resolver">> = {
    cookie: "test",
    listen: false,
    epmd: false,
    resolver: (node, options) => staticResolver(this.#ports)(node, options),
  };
  readonly #ports: Record<string, StaticEndpoint> = {};
  readonly #nodes: HiddenNode[] = [];

  /** Starts a node, or restarts one that was closed. @param name with or without `@127.0.0.1` */
  async start(name: string, options: Partial<NodeOptions> = {}): Promise<HiddenNode> {
    const full = name.includes("@") ? name : `${name}@127.0.0.1`;
    const node = await startNode({ ...this.options, listen: { host: "127.0.0.1" }, ...options, name: full });
    // This is the function that a client's `broadcast` calls.
    node.processes.exposeStandIn("Elixir.Phoenix.PubSub:broadcast/3", (server, topic, message) => {
      const pubSub = findPhoenixPubSub(node, server as Atom) ?? raise("error", atom("unknown_registry"));
      pubSub.broadcast(String(topic), message);
      return OK;
    });
    this.#ports[full] = { host: "127.0.0.1", port: node.port as number };
    this.#nodes.push(node);
    return node;
  }

  /** Closes all nodes that {@link TestCluster.start} started. */
  async close(): Promise<void> {
    await Promise.all(this.#nodes.map((node) => node.close()));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
