import type { Hash } from "node:crypto";
import type { Cookie } from "@isthmus/dist-handshake";
import { isLoopback, nearest, type OptionPath, registeredName, writtenName } from "@isthmus/wire";
import { findErrors } from "../plan/check-options.ts";
import { isRemote, type OwnClusterOptions } from "../plan/options.ts";
import { anyMatches, pattern } from "../plan/pattern.ts";
import type { CheckedOptions, OptionProblem, Report } from "../plan/problems.ts";
import { RESERVED_NAMES } from "../plan/reserved-names.ts";
import { deniedRoutes } from "./denied-routes.ts";
import { findEffects, isSupervisor } from "./effects.ts";

/** OTP makes cookies of 20 characters. */
const MIN_COOKIE_LENGTH = 12;
const BLANK = 0x20;
const DEFAULT_EPMD_PORT = 4369;

/**
 * Checks the options of a bridge, for `startBridge`, `reload` and the configuration file alike. Warnings are given only when there is
 * no error.
 */
export function checkOptions(options: CheckedOptions): OptionProblem[] {
  const problems = findErrors(options);
  if (problems.length === 0)
    findWarnings(options, (path, message) => void problems.push({ path, message, severity: "warning" }));
  return problems;
}

/** Finds what valid options open more widely than it seems, and what is probably a mistake. */
function findWarnings(options: CheckedOptions, warn: Report): void {
  const {
    clusters,
    routes,
    groups = [],
    mirrors = [],
    pairs = [],
    policy = [],
    policyMode = "enforce",
    admin,
    trunk,
  } = options;
  const own = Object.entries(clusters).flatMap(([id, one]) => (isRemote(one) ? [] : [[id, one] as const]));

  for (const [id, { cookie }] of own) {
    const texts = typeof cookie === "function" ? [] : [cookie].flat().map(bytesOf);
    if (texts.some((text) => text.length < MIN_COOKIE_LENGTH))
      warn(
        ["clusters", id, "cookie"],
        `has fewer than ${MIN_COOKIE_LENGTH} characters, and can be guessed. Use a random one of 20.`,
      );
    if (texts.some((text) => text.at(0) === BLANK || text.at(-1) === BLANK))
      warn(["clusters", id, "cookie"], "starts or ends with a blank, which counts. Remove it.");
    if (texts.some((text) => /^(["']).*\1$/.test(text.toString("latin1"))))
      warn(
        ["clusters", id, "cookie"],
        "is in quotes, which count: some programs keep those of an environment file. Remove them.",
      );
  }

  const cookies = new Map<string, string>();
  for (const [id, { cookie }] of own)
    for (const text of typeof cookie === "function" ? [] : [cookie].flat().map(bytesOf)) {
      const other = cookies.get(text.toString("hex"));
      if (other === undefined) cookies.set(text.toString("hex"), id);
      else if (other !== id)
        warn(
          ["clusters", id, "cookie"],
          `is that of ${other}, too: nodes that reach each other join both clusters, past the bridge. Give each its own.`,
        );
    }
  checkPorts(options, own, warn);

  const checkName = (name: string, path: OptionPath): void => {
    if (name === "*") warn(path, "opens every name that is there, now or later. Write the names out.");
    else if (RESERVED_NAMES.has(registeredName(name)))
      warn(path, `opens ${name}, a process of OTP itself: with it a node can be taken over.`);
  };
  const denied = deniedRoutes({ ...options, policy, policyMode });
  routes.forEach((route, i) => {
    const { from, to, name = "", nodes = [] } = route;
    const path: OptionPath = ["routes", i];
    checkName(name, [...path, "name"]);
    if (isSupervisor(name))
      warn(
        [...path, "name"],
        "is the name of a supervisor, by its end. What it is asked for starts and stops processes, and is denied. Export the servers below it.",
      );
    const { isAll = false, messages } = denied.get(route) ?? {};
    if (isAll)
      warn(
        path,
        `allows nothing: ${messages?.get("call")} denies it, and rules come before routes. Remove one of them.`,
      );
    nodes.forEach((node, at) => {
      checkListed(node, from, to, [...path, "nodes", at]);
    });
  });
  policy.forEach((rule, i) => {
    const { action, names = [], from, to, fromNodes, mode } = rule;
    if (mode === "log") return;
    if (action === "allow")
      findEffects(rule, (key, at, effect) => {
        warn(["policy", i, key, ...(at === undefined ? [] : [at])], effect);
      });
    const exported = routes
      .filter((route) => (from?.includes(route.from) ?? true) && (to?.includes(route.to) ?? true))
      .flatMap(({ name }) => (name === undefined ? [] : [registeredName(name)]));
    names.forEach((name, at) => {
      const path: OptionPath = ["policy", i, "names", at];
      const isKnown = name.includes("*") || anyMatches(exported.map(pattern), registeredName(name));
      const guess = isKnown ? undefined : nearest(registeredName(name), exported, name.length > 5 ? 2 : 1);
      if (action === "allow") checkName(name, path);
      else if (guess !== undefined)
        warn(path, `is the name of no route. Did you mean ${writtenName(guess)}?`);
    });
    const claimed = own.filter(([id, one]) => (from?.includes(id) ?? true) && !provesNames(one));
    if (fromNodes !== undefined && claimed.length > 0)
      warn(
        ["policy", i, "fromNodes"],
        `is a claim in ${claimed.map(([id]) => id).join(", ")}: who has the cookie can take any node name. Use tls with check_names there.`,
      );
  });

  const checkHosts = (ids: readonly string[], path: OptionPath): void => {
    const open = own.flatMap(([id, one]) => (ids.includes(id) && !isVerified(one) ? [id] : []));
    if (open.length > 0)
      warn(
        path,
        `has nodes of ${open.join(" and ")} dial hosts of the other cluster, where a hostile node can use this to join them. Leave them no route to hosts outside their cluster, or use tls with verification there.`,
      );
  };
  mirrors.forEach(({ from, as }, i) => {
    if (as?.endsWith("@{host}")) checkHosts([from], ["mirrors", i, "as"]);
  });
  if (policyMode === "log")
    warn(["policyMode"], "forwards what the rules deny. To try one rule, write mode: log there.");
  groups.forEach(({ from, to, groups: patterns, presence }, i) => {
    const all = patterns.indexOf("*");
    if (all >= 0)
      warn(
        ["groups", i, "groups", all],
        `shows ${from} the members of every group of ${to}, now or later, and lets it send to them. Write the groups out.`,
      );
    if (presence === true) checkHosts([from, to], ["groups", i, "presence"]);
  });

  pairs.forEach(({ clusters: [one, other] }, i) => {
    warn(
      ["pairs", i, "trust"],
      `opens everything: any node of ${one} can run any code on any node of ${other}, and the reverse. No rule takes it back.`,
    );
  });

  const known = new Map<string, string>();
  for (const [site, { secret, certificate }] of Object.entries(trunk?.sites ?? {})) {
    if (secret === undefined || certificate === true) continue;
    const text = Buffer.from(secret).toString("hex");
    const other = known.get(text);
    if (other === undefined) known.set(text, site);
    else warn(["trunk", "sites", site, "secret"], `is that of ${other}, too: each can pose as the other.`);
  }

  const { host = "0.0.0.0" } = admin?.listen ?? {};
  if (admin !== undefined && !isLoopback(host))
    warn(
      ["admin", "listen", "host"],
      `shows the state of the bridge to everyone who can reach ${host}. Use 127.0.0.1, or let a firewall guard the port.`,
    );

  /** A node that a route leads to is one of `to`, and one that is listed there if its nodes are. */
  function checkListed(node: string, from: string, to: string, path: OptionPath): void {
    const [callers, targets] = [from, to].map((id) => own.find(([other]) => other === id)?.[1]);
    const { hosts = [], discovery = {} } = targets ?? {};
    if (node.includes("*") || hosts.includes(node)) return;
    if (callers?.hosts?.includes(node))
      warn(path, `is a node of ${from}, by its hosts, and the route leads to ${to}. Swap from and to.`);
    else if (hosts.length > 0 && Object.keys(discovery).length === 0)
      warn(path, `is not among the hosts of ${to}: ${hosts.join(", ")}. Correct it, or add it there.`);
  }
}

/** The port of epmd is taken where an epmd runs: on this machine. */
function checkPorts(
  { admin, trunk, mirrors = [] }: CheckedOptions,
  own: readonly (readonly [string, OwnClusterOptions])[],
  warn: Report,
): void {
  const epmds = own.flatMap(([, { epmd }]) =>
    epmd !== false && isLoopback(epmd?.host ?? "127.0.0.1") ? [epmd?.port ?? DEFAULT_EPMD_PORT] : [],
  );
  const taken = "is the port of epmd on this machine. Take another one.";
  const check = (port: number | undefined, path: OptionPath): void => {
    if (port !== undefined && epmds.includes(port)) warn([...path, "listen", "port"], taken);
  };
  for (const [id, { listen }] of own) check(listen?.port, ["clusters", id]);
  check(trunk?.listen?.port, ["trunk"]);
  check(admin?.listen.port, ["admin"]);
  mirrors.forEach(({ ports }, i) => {
    const isWithin = (port = 0): boolean => ports !== undefined && ports.from <= port && port <= ports.to;
    const other = own.find(([, { listen }]) => isWithin(listen?.port));
    if (epmds.some(isWithin)) warn(["mirrors", i, "ports"], "have the port of epmd among them. Take others.");
    else if (other !== undefined)
      warn(["mirrors", i, "ports"], `have the port of ${other[0]} among them. Take others.`);
  });
}

/** Whether a node needs a certificate for its name. */
function provesNames(cluster: OwnClusterOptions): boolean {
  return cluster.tls?.checkNames === true && isVerified(cluster);
}

/** Whether nodes need a certificate. */
function isVerified({ tls }: OwnClusterOptions): boolean {
  return tls !== undefined && tls.dial.verify !== false && tls.accept.verify !== false;
}

/** The bytes of a cookie, which gives them to hashes only: to one that keeps them. */
function bytesOf(cookie: string | Cookie): Buffer {
  if (typeof cookie === "string") return Buffer.from(cookie, "latin1");
  const found: Buffer[] = [];
  cookie.addTo({ update: (bytes: Buffer) => found.push(bytes) } as unknown as Hash);
  return Buffer.concat(found);
}
