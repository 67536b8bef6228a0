// What the bridge on a laptop does for the tools there, beyond forwarding signals. The holder of
// `isthmus attach` uses it.

import type { HiddenNode } from "@isthmus/core";
import { type Atom, atom, type Term } from "@isthmus/etf";
import { stringOf } from "../people/record-terms.ts";
import { CLUSTER_END, VERSION_REQUESTS } from "../plan/people.ts";
import type { Router } from "../router/router.ts";
import type { Bridge } from "./bridge.ts";
import { LaptopShells } from "./laptop-shells.ts";

/** The versions that a node runs. A version is undefined if the node does not have it or does not answer. */
export type Versions = Readonly<Record<keyof typeof VERSION_REQUESTS, string | undefined>>;

/** Looks after the nodes on a laptop, which are shells, Livebook and other tools. */
export class LaptopTools {
  /** The bridge's node among the tools. */
  readonly node: HiddenNode;
  readonly #cluster: Router;

  /** @param bridge a bridge that runs with `laptopOptions` */
  constructor(bridge: Bridge, cookie: string) {
    const laptop = bridge.router("laptop");
    this.node = laptop.node;
    this.#cluster = bridge.router("cluster");
    const shells = new LaptopShells(laptop, this.#cluster);
    laptop.rewrite = (signal) => shells.fromLaptop(signal);
    this.#cluster.rewrite = (signal) => shells.fromCluster(signal);
    // A tool may have a default cookie of its own, so it is given the session's cookie for each mirror.
    const setCookie = (tool: string, mirror: Atom): void =>
      this.node.processes.erpc.cast(tool, "erlang", "set_cookie", [mirror, atom(cookie)]);
    this.node.onNodeEvent(({ type, node }) => {
      if (type === "up") for (const mirror of laptop.mirrors.keys()) setCookie(node, mirror);
    });
    laptop.map.onRename(({ isMirrored, exportedAs }) => {
      if (isMirrored) for (const { node } of this.node.nodes()) setCookie(node, exportedAs);
    });
  }

  /** Calls a function on a tool's node. @returns undefined unless the result is a string */
  askHere(tool: string, module: string, name: string, args: readonly Term[]): Promise<string | undefined> {
    return this.node.processes.erpc.call(tool, module, name, args).then(stringOf, () => undefined);
  }

  /** Asks a tool for its versions. */
  versionsHere(tool: string): Promise<Versions> {
    return versions((request) => this.node.processes.call({ name: "rex", node: tool }, request));
  }

  /** Asks a node of the cluster for its versions. @param node its name in the cluster */
  versionsThere(node: string): Promise<Versions> {
    const rex = { name: `rex@${node}`, node: CLUSTER_END };
    return versions((request) => this.#cluster.node.processes.call(rex, request));
  }
}

async function versions(call: (request: Term) => Promise<Term>): Promise<Versions> {
  const ask = (request: Term): Promise<string | undefined> => call(request).then(stringOf, () => undefined);
  const [otp, elixir] = await Promise.all([ask(VERSION_REQUESTS.otp), ask(VERSION_REQUESTS.elixir)]);
  return { otp, elixir };
}
