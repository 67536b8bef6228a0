/**
 * A real bridge between three small clusters on loopback. It reports what actually arrives, and compares that
 * with `explain`.
 */
import type * as Core from "@isthmus/core";
import type * as Etf from "@isthmus/etf";
import type { explain } from "../../src/advice/index.ts";
import type { Bridge, MirrorOptions, startBridge } from "../../src/index.ts";
import { EXPORTED, FUNCTIONS, type Generated, GROUPS, NODES, type Probe } from "./generated.ts";

/** The code under test. It is passed in so that another release can be observed in the same way. */
export interface Release {
  startBridge: typeof startBridge;
  explain: typeof explain;
  startNode: typeof Core.startNode;
  startPg: typeof Core.startPg;
  atom: typeof Etf.atom;
  tuple: typeof Etf.tuple;
}

const HOST = "127.0.0.1";
const HOUR_MS = 3_600_000;
const CLUSTERS = { shop: {}, billing: {}, stock: {} };
const bridgeIn = (cluster: string) => `${cluster}@${HOST}`;
const clusterOf = (node: string) => /^[a-z]+/.exec(node)![0];

export async function observe(release: Release, mirrors: MirrorOptions[]) {
  const { atom } = release;
  const nodes = new Map<string, Core.HiddenNode>();
  const ports = new Map<string, number>();
  const own = {
    epmd: false,
    listen: { host: HOST },
    resolver: async ({ full }: { full: string }) => ({ host: HOST, port: ports.get(full)! }),
  } as const;
  /** The nodes on which the current probe has arrived. */
  let arrived: string[] = [];
  const scopes = new Map<string, Core.PgScope>();
  const members = new Map<string, Core.Process>();
  /** Processes that are in no exported group, so that only a rule about pids lets anything reach them. */
  const outsiders = new Map<string, Core.Process>();
  const pidScopes = new Map<string, Core.PgScope>();
  for (const name of Object.values(NODES).flat()) {
    const cluster = clusterOf(name);
    const node = await release.startNode({ ...own, name, cookie: cluster });
    nodes.set(name, node);
    ports.set(name, node.port!);
    const arrive = () => arrived.push(name);
    const handlers = { call: arrive, cast: () => void arrive() };
    for (const registered of EXPORTED) node.serve(registered, handlers);
    node.processes.expose(Object.fromEntries(FUNCTIONS.map((mfa) => [mfa, arrive])));
    // Unlike OTP's `pg`, our scope keeps sending to the name `pg` on hidden nodes, including mirrors.
    // A rule for any name would let that message through, and disturb the probes.
    scopes.set(name, release.startPg(node, { discoverIntervalMs: HOUR_MS }));
    pidScopes.set(name, release.startPg(node, { scope: "pids", discoverIntervalMs: HOUR_MS }));
    members.set(name, node.serve(undefined, handlers));
    outsiders.set(name, node.serve(undefined, handlers));
  }
  const clusters = Object.entries(NODES).map(([id, hosts]) => [
    id,
    { ...own, hosts, node: bridgeIn(id), cookie: id },
  ]);
  const bridge: Bridge = await release.startBridge({
    clusters: Object.fromEntries(clusters),
    routes: [],
    mirrors,
    groups: [{ from: "shop", to: "billing", scope: "pids", groups: ["pids"] }],
  });
  await until(() => bridge.status().clusters.flatMap(({ connected }) => connected).length === nodes.size);
  const mirrored = mirrors.flatMap((entry) => entry.nodes ?? []);
  const ready = () => bridge.status().mirrors.filter(({ port }) => port !== undefined);
  await until(() => ready().length === mirrored.length);
  for (const { name, port } of ready()) ports.set(name, port!);
  // The shop learns the pids one after the other, from a scope that no later configuration exports.
  const learned = () => pidScopes.get(NODES.shop[0]!)!.members(atom("pids"));
  async function learn(name: string, process: Core.Process): Promise<Etf.Pid> {
    const known = learned().map(String);
    pidScopes.get(name)!.join(atom("pids"), process);
    await until(() => learned().length > known.length);
    return learned().find((pid) => !known.includes(String(pid)))!;
  }
  const [pids, memberPids] = [new Map<string, Etf.Pid>(), new Map<string, Etf.Pid>()];
  for (const name of NODES.billing) {
    for (const group of GROUPS) scopes.get(name)!.join(atom(group), members.get(name)!);
    pids.set(name, await learn(name, outsiders.get(name)!));
    memberPids.set(name, await learn(name, members.get(name)!));
  }
  const seen = (sender: string, group: string) => scopes.get(sender)!.members(atom(group));
  const mirrorOf = (node: string) => ready().find(({ of }) => of === node)!.name;

  /** The answer to a ping proves that the peer has read everything that was sent before it. */
  const ping = (from: Core.HiddenNode, node: string) =>
    from.call({ name: "net_kernel", node }, release.tuple(atom("is_auth"), atom(from.name)));
  const flush = (names: readonly string[]) =>
    Promise.all(names.map((name) => ping(nodes.get(name)!, bridgeIn(clusterOf(name)))));
  // A scope also sends that message once on each new connection, so connect while the bridge still denies it.
  for (const sender of NODES.shop) for (const { name } of ready()) await ping(nodes.get(sender)!, name);
  const receivers = [...NODES.billing, ...NODES.stock];

  async function send({ sender, operation, target }: Probe, to: string | Etf.Pid): Promise<string[]> {
    arrived = [];
    const node = nodes.get(sender)!;
    const [module, name] = target.split(/[:/]/) as [string, string?];
    const address = typeof to === "string" ? { name: target, node: to } : to;
    const { erpc } = node.processes;
    if (operation === "call")
      await (name === undefined ? node.call(address, 1) : erpc.call(to as string, module, name, [1])).catch(
        () => 0,
      );
    else if (name === undefined) node.processes.cast(address, 1);
    else await erpc.cast(to as string, module, name, [1]);
    await ping(node, typeof to === "string" ? to : bridgeIn("shop"));
    await flush(receivers);
    return arrived;
  }

  return {
    async reload(config: Generated) {
      await bridge.reload(config);
      await flush(receivers);
      await flush(NODES.shop);
    },

    /** The nodes that a probe reaches, for each way of addressing it. */
    async reached(probe: Probe): Promise<{ bridge: string[]; direct: string[] }> {
      const direct: string[] = [];
      if (probe.operation === "group") {
        const shown = seen(probe.sender, probe.target).map(String);
        return {
          bridge: [],
          direct: NODES.billing.filter((node) => shown.includes(String(memberPids.get(node)))),
        };
      }
      const addresses = probe.target === "pid" ? [...pids.values()] : mirrored.map(mirrorOf);
      for (const address of addresses) direct.push(...(await send(probe, address)));
      return { bridge: probe.target === "pid" ? [] : await send(probe, bridgeIn("shop")), direct };
    },

    /** Lists the answers of `explain` that contradict what happened to a probe. */
    contradictions(
      config: Generated,
      probe: Probe,
      reached: { bridge: string[]; direct: string[] },
    ): string[] {
      const { sender, operation, target } = probe;
      const all = [...reached.bridge, ...reached.direct];
      const ask = (from: string, to: string) => {
        const answer = release.explain(
          { ...config, clusters: CLUSTERS },
          `${from} -> ${to} ${operation} ${target}`,
        );
        if ("problem" in answer) throw new Error(answer.problem);
        return answer;
      };
      const found: string[] = [];
      for (const from of ["shop", `shop/${sender}`]) {
        for (const node of all)
          for (const to of [clusterOf(node), `${clusterOf(node)}/${node}`])
            if (!ask(from, to).allowed) found.push(`it reached ${node}, but: ${ask(from, to).text}`);
        const isForNodes = target === "pid" || operation === "group";
        for (const to of isForNodes ? NODES.billing.map((node) => `billing/${node}`) : ["billing", "stock"]) {
          const { allowed, dependsOnNode, text } = ask(from, to);
          const hasArrived = isForNodes ? all.includes(to.split("/")[1]!) : all.length > 0;
          if (allowed && !dependsOnNode && !hasArrived && !text.includes("callers in shop use the name"))
            found.push(`it did not arrive, but: ${text}`);
        }
      }
      return found;
    },

    async close() {
      await bridge.close();
      await Promise.all(Array.from(nodes.values(), (node) => node.close()));
    },
  };
}

async function until(isDone: () => boolean): Promise<void> {
  const deadline = Date.now() + 20_000;
  while (!isDone()) {
    if (Date.now() > deadline) throw new Error(`still false: ${isDone}`);
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
}
