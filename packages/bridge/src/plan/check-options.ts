import { isName } from "@isthmus/trunk";
import {
  isLongHost,
  isLoopback,
  isNodeName,
  nearest,
  nodeNameProblem,
  type OptionPath,
  parseNodeName,
  pathText,
} from "@isthmus/wire";
import { bridgeError } from "../errors.ts";
import { checkPool } from "./check-pool.ts";
import { checkRoutes } from "./check-routes.ts";
import { joinedClusters, joinedWith, linkName } from "./joined-clusters.ts";
import { functionPattern } from "./mfa.ts";
import {
  type AnyRouteOptions,
  type BridgeOptions,
  type GroupOptions,
  isRemote,
  type MirrorOptions,
  type OwnClusterOptions,
  type PairOptions,
  type PolicyRule,
} from "./options.ts";
import type { CheckedOptions, OptionProblem, Report } from "./problems.ts";
import { RESERVED_NAMES } from "./reserved-names.ts";
import { checkTracing } from "./tracing-options.ts";

/** What a rule may be about. */
const SUBJECTS = ["names", "groups", "pid", "rpc"] as const;
/** Keys of rules about messages: to see a group takes none. */
const FOR_MESSAGES = ["fromNodes", "operations", "funs", "records", "maxBytes", "rate"] as const;
/** Keys of rules that allow something. */
const FOR_ALLOW = ["funs", "records", "maxBytes", "rate", "nodes", "balance"] as const;

/** Finds the errors that keep a bridge from starting with these options. */
export function findErrors(options: CheckedOptions): OptionProblem[] {
  const problems: OptionProblem[] = [];
  new Checker(options, (path, message) => void problems.push({ path, message, severity: "error" })).run();
  return problems;
}

/** @throws IsthmusError `BRIDGE_OPTIONS_INVALID` with every error; `context.problems` has the list */
export function requireValid(options: BridgeOptions): void {
  const problems = findErrors(options);
  if (problems.length === 0) return;
  const texts = problems.map(({ path, message }) => `${pathText(path)} ${message}`);
  throw bridgeError("BRIDGE_OPTIONS_INVALID", `The options of the bridge are wrong: ${texts.join(" ")}`, {
    context: { problems },
  });
}

/** Why a bridge that is called `own` in `cluster` cannot connect to `node`: the rest of a sentence. Undefined when it can. */
export function nodeProblem(node: string, cluster: string, own: string): string | undefined {
  const problem = nodeNameProblem(node);
  if (problem !== undefined || !isNodeName(own)) return problem;
  if (node === own) return `is the bridge's own name in ${cluster}; name another node.`;
  const [its, ours] = [node, own].map((name) => (isLongHost(parseNodeName(name).host) ? "long" : "short"));
  if (its === ours) return undefined;
  return `is a ${its} name, but the bridge has a ${ours} one in ${cluster} (${own}); all nodes of a cluster have the same kind.`;
}

type OwnClusters = readonly (readonly [string, OwnClusterOptions])[];

class Checker {
  readonly #options: CheckedOptions;
  readonly #report: Report;
  readonly #ids: readonly string[];
  /** The clusters of this site. */
  readonly #own: OwnClusters;

  constructor(options: CheckedOptions, report: Report) {
    this.#options = options;
    this.#report = report;
    const clusters = Object.entries(options.clusters);
    this.#ids = clusters.map(([id]) => id);
    this.#own = clusters.flatMap(([id, one]) => (isRemote(one) ? [] : [[id, one] as const]));
  }

  run(): void {
    const { routes, mirrors = [], groups = [], pairs = [], policy = [] } = this.#options;
    if (this.#ids.length < 2)
      this.#report(["clusters"], "must have at least two clusters: the bridge is between them.");
    else if (this.#own.length === 0)
      this.#report(["clusters"], "must have at least one cluster of this site.");
    for (const [i, [id, cluster]] of this.#own.entries())
      this.#ownCluster(id, cluster, this.#own.slice(0, i));
    this.#ports();
    this.#sites();
    const ids = new Map<string, number>();
    for (const [i, route] of routes.entries()) this.#routeNodes(route, ["routes", i]);
    checkRoutes(routes, this.#report);
    for (const [i, mirror] of mirrors.entries()) this.#mirror(mirror, ["mirrors", i]);
    for (const [i, group] of groups.entries()) this.#group(group, ["groups", i]);
    for (const [i, pair] of pairs.entries()) this.#pair(pair, ["pairs", i, "clusters"]);
    for (const [i, rule] of policy.entries()) this.#rule(rule, i, ids);
    const { silentAfterMs = 0 } = this.#options;
    if (!(Number.isSafeInteger(silentAfterMs) && silentAfterMs >= 0))
      this.#report(["silentAfterMs"], "must be a whole number of milliseconds, or 0 to turn the check off.");
    checkPool(this.#options, this.#report);
    checkTracing(this.#options.tracing ?? {}, this.#report);
  }

  /** The bridge's nodes must not have one name in one epmd. */
  #ownCluster(id: string, cluster: OwnClusterOptions, before: OwnClusters): void {
    const path: OptionPath = ["clusters", id];
    const { node, epmd, embeddedEpmd = "never", hosts = [] } = cluster;
    this.#nodes(hosts, [...path, "hosts"], id);
    if (epmd === false && embeddedEpmd !== "never")
      this.#report(
        [...path, "embeddedEpmd"],
        "starts an epmd that the bridge does not register with; keep one of them.",
      );
    const alive = node.split("@")[0]!;
    const address = epmdAddress(cluster);
    const other = before.find(
      ([, one]) => one.node.split("@")[0] === alive && address !== undefined && epmdAddress(one) === address,
    );
    if (alive !== "" && other !== undefined)
      this.#report(
        [...path, "node"],
        `registers ${alive} with the epmd at ${address}, and so does ${other[0]}: one of them needs another name, or another epmd.port.`,
      );
  }

  /** Everything that listens has a port of its own. */
  #ports(): void {
    const { trunk, admin } = this.#options;
    const listeners = [
      ...this.#own.map(([id, { listen }]) => ({ owner: id, listen, path: ["clusters", id] })),
      { owner: "the trunk", listen: trunk?.listen, path: ["trunk"] },
      { owner: "the administration", listen: admin?.listen, path: ["admin"] },
    ];
    const isEverywhere = (host: string): boolean => host === "0.0.0.0" || host === "::";
    listeners.forEach(({ listen, path }, i) => {
      const { host = "0.0.0.0", port } = listen ?? {};
      const other = listeners.slice(0, i).find((one) => {
        const { host: its = "0.0.0.0" } = one.listen ?? {};
        return port === one.listen?.port && (host === its || isEverywhere(host) || isEverywhere(its));
      });
      if (port && other !== undefined)
        this.#report(
          [...path, "listen", "port"],
          `is the port of ${other.owner} too; give each its own, or 0 for any.`,
        );
    });
  }

  /** The trunk, and the clusters of other sites. */
  #sites(): void {
    const { clusters, trunk } = this.#options;
    const { site: here = "", sites = {}, listen, nats } = trunk ?? {};
    if (trunk !== undefined && Object.keys(sites).length === 0)
      this.#report(["trunk", "sites"], "names no site; add those to be joined with.");
    for (const [name, { open = [] }] of Object.entries(sites)) {
      const path: OptionPath = ["trunk", "sites", name];
      if (name === here) this.#report(path, "is the name of this site; name the others here.");
      else if (![name, here].every(isName))
        this.#report(
          path,
          "must be a name of 1 to 255 bytes of plain text, and so must the name of this site.",
        );
      if (open.length === 0 && (listen ?? nats) === undefined)
        this.#report(
          path,
          "has no address, and the trunk does not listen: neither site would connect to the other. Add one of them.",
        );
    }
    const own = this.#own.map(([id]) => id);
    for (const [id, cluster] of Object.entries(clusters)) {
      if (!isRemote(cluster)) continue;
      const path: OptionPath = ["clusters", id];
      const { site, joins } = cluster;
      if (trunk === undefined)
        this.#report([...path, "site"], "needs the key trunk: which site this is, and the ways to others.");
      else this.#known(site, Object.keys(sites), [...path, "site"], "site");
      if (joins !== undefined) this.#known(joins, own, [...path, "joins"], "cluster of this site");
      else if (own.length > 1)
        this.#report(path, `lacks the key joins: which of ${own.join(", ")} it is joined with.`);
    }
    const joined = joinedClusters(this.#options);
    joined.forEach((two, i) => {
      const { id, site, remote, node, peer } = two;
      const path: OptionPath = ["clusters", id];
      const first = joined.slice(0, i).find((one) => one.node === node && one.peer === peer);
      if (first !== undefined)
        this.#report(path, `is ${remote} of ${site} once more: ${first.id} is that already.`);
      if (remote === "" || ![site, linkName(two, true)].every(isName) || ![node, peer].every(isNodeName))
        this.#report(path, "cannot be joined: the names of its cluster and site are too long, or empty.");
    });
  }

  #routeNodes(route: AnyRouteOptions, path: OptionPath): void {
    const { to, nodes, ready } = route;
    this.#between(route, path, "route");
    if (this.#isRemote(to)) {
      if (nodes !== undefined)
        this.#report([...path, "nodes"], `has no meaning here: the bridge of ${to} chooses the node.`);
      if (ready !== undefined)
        this.#report(
          [...path, "ready"],
          `has no meaning here: the bridge of ${to} chooses the node. Set it on the route at that site.`,
        );
    } else if (nodes !== undefined && nodes.length > 0) this.#nodes(nodes, [...path, "nodes"], to);
    else if (route.function === undefined) this.#report(path, "lacks the node where the process is.");
    else this.#report(path, "lacks the key nodes: which nodes run the functions.");
  }

  #mirror(mirror: MirrorOptions, path: OptionPath): void {
    const { as, nodes = ["*"], ports, max } = mirror;
    this.#between(mirror, path, "mirror");
    const isOne = max === 1 || (nodes.length === 1 && !nodes[0]!.includes("*"));
    if (as !== undefined && as.split("@").length !== 2)
      this.#report(
        [...path, "as"],
        "must be a node name, in which {name} and {host} may stand: {name}@10.0.0.5.",
      );
    else if (as?.includes("{name}") === false && !isOne)
      this.#report(
        [...path, "as"],
        "must have {name} in it: every mirror needs a name of its own. For a single mirror write max: 1.",
      );
    if (ports !== undefined && !(ports.from >= 1 && ports.from <= ports.to && ports.to <= 65_535))
      this.#report([...path, "ports"], "must be a range of ports from 1 to 65535, the lower one first.");
    if (max !== undefined && !(Number.isInteger(max) && max >= 1))
      this.#report([...path, "max"], "must be a number of mirrors, 1 or more.");
  }

  #group(group: GroupOptions, path: OptionPath): void {
    const { scope = "pg", groups } = group;
    this.#between(group, path, "group");
    if (groups.length === 0) this.#report(path, "lacks the key groups: which groups they are.");
    // the bridge's nodes have processes of such names
    if (scope !== "pg" && RESERVED_NAMES.has(scope))
      this.#report([...path, "scope"], `is the name of a process of OTP; give the scope another one.`);
    for (const key of ["maxMembers", "maxMembersPerGroup"] as const)
      if (!((group[key] ?? 0) >= 0)) this.#report([...path, key], "must be 0 or more.");
  }

  #pair({ clusters }: PairOptions, path: OptionPath): void {
    for (const [i, id] of clusters.entries()) this.#known(id, this.#ids, [...path, i]);
    const [one, other] = clusters;
    if (one === other) this.#report(path, "names one cluster twice; a pair has two.");
    else
      this.#joined(one, other, (remote, id) =>
        this.#report(path, `has ${remote}, which is of another site and not joined with ${id}.`),
      );
  }

  #rule(rule: PolicyRule, i: number, ids: Map<string, number>): void {
    const path: OptionPath = ["policy", i];
    const has = (key: keyof PolicyRule): boolean =>
      rule[key] !== undefined && (rule[key] as unknown) !== false;
    const none = (keys: readonly (keyof PolicyRule)[], message: string): void => {
      for (const key of keys) if (has(key)) this.#report([...path, key], message);
    };
    for (const side of ["from", "to"] as const)
      for (const [at, id] of (rule[side] ?? []).entries()) this.#known(id, this.#ids, [...path, side, at]);
    const [subject, second] = SUBJECTS.filter(has);
    if (second !== undefined)
      this.#report([...path, second], `and ${subject} are both given; make two rules of it.`);
    if (rule.action === "deny") none(FOR_ALLOW, "has no meaning where nothing is allowed; take it out.");
    else if (subject === undefined) this.#report(path, "lacks what it allows: names, groups, pid or rpc.");
    else if (subject !== "rpc")
      none(["nodes", "balance"], "is for rules about rpc; where a name is, its route says.");
    else this.#running(rule, path, none);
    if (subject === "groups")
      none(FOR_MESSAGES, "has no meaning for groups, of which a cluster sees who is in them; take it out.");
    rule.rpc?.forEach((text, at) => {
      const problem = functionPattern(text);
      if (typeof problem === "string") this.#report([...path, "rpc", at], problem);
    });
    const first = rule.id === undefined ? undefined : seen(ids, rule.id, i);
    if (first !== undefined)
      this.#report([...path, "id"], `is the id of policy[${first}] too; give each rule its own.`);
  }

  /** A rule that lets functions run says where: one cluster, and its nodes if the bridge has to choose. */
  #running(
    { from, to = [], nodes }: PolicyRule,
    path: OptionPath,
    none: (keys: readonly (keyof PolicyRule)[], message: string) => void,
  ): void {
    const [only, ...more] = to;
    if (only === undefined || more.length > 0)
      this.#report(
        only === undefined ? path : [...path, "to"],
        "must have one cluster in to: the one that runs the functions.",
      );
    else if (this.#isRemote(only))
      none(["nodes"], "has no meaning for a cluster of another site, whose bridge chooses; take it out.");
    else if (nodes !== undefined) this.#nodes(nodes, [...path, "nodes"], only);
    else if (!this.#options.mirrors?.some((one) => one.to === only && (from?.includes(one.from) ?? true)))
      this.#report(path, "lacks the key nodes: which nodes run the functions.");
    none(["toNodes"], "has no meaning here; nodes says where functions run.");
  }

  /** Whatever crosses does so between two clusters. One of another site meets only the one that it is joined with. */
  #between(
    { from, to }: { readonly from: string; readonly to: string },
    path: OptionPath,
    what: string,
  ): void {
    this.#known(from, this.#ids, [...path, "from"]);
    this.#known(to, this.#ids, [...path, "to"]);
    if (from === to)
      this.#report(
        [...path, "to"],
        `is the cluster that the ${what} comes from; a ${what} leads into another one.`,
      );
    else
      this.#joined(from, to, (remote, id, joins) =>
        this.#report(
          [...path, id === from ? "from" : "to"],
          `is not joined with ${remote}, which joins ${joins}; that is what can be here.`,
        ),
      );
  }

  /** Calls `wrong` when one of two clusters is of another site and not joined with the other one. */
  #joined(one: string, other: string, wrong: (remote: string, id: string, joins: string) => void): void {
    const { clusters } = this.#options;
    if (![one, other].every((id) => this.#ids.includes(id))) return;
    const [remote, id] = this.#isRemote(one) ? [one, other] : [other, one];
    const joins = joinedWith(clusters, remote);
    if (joins !== undefined && joins !== id) wrong(remote, id, joins);
  }

  #nodes(nodes: readonly string[], path: OptionPath, cluster: string): void {
    const own = this.#own.find(([id]) => id === cluster)?.[1].node ?? "";
    const listed = new Map<string, number>();
    nodes.forEach((node, i) => {
      const isTwice = seen(listed, node, i) !== undefined;
      const problem = node.includes("*") ? undefined : nodeProblem(node, cluster, own);
      if (isTwice) this.#report([...path, i], "is in this list already; take one out.");
      else if (problem !== undefined) this.#report([...path, i], problem);
    });
  }

  #known(name: string, known: readonly string[], path: OptionPath, what = "cluster"): void {
    if (known.includes(name)) return;
    const guess = nearest(name, known);
    const hint = guess === undefined ? "" : ` Did you mean ${JSON.stringify(guess)}?`;
    const verb = known.length === 1 ? "is" : "are";
    this.#report(path, `names no ${what}.${hint} There ${verb}: ${known.join(", ") || "none"}.`);
  }

  #isRemote(id: string): boolean {
    return this.#ids.includes(id) && isRemote(this.#options.clusters[id]!);
  }
}

/** The number of the first item with this key; undefined when `i` is the first. */
function seen(items: Map<string, number>, key: string, i: number): number | undefined {
  const first = items.get(key);
  if (first === undefined) items.set(key, i);
  return first;
}

/** The epmd that the bridge registers with in a cluster. */
function epmdAddress({ epmd }: OwnClusterOptions): string | undefined {
  if (epmd === false) return undefined;
  const { host = "127.0.0.1", port } = epmd ?? {};
  return `${isLoopback(host) ? "127.0.0.1" : host}${port === undefined ? "" : `:${port}`}`;
}
