import { Atom, atom, Float, inspectTerm, isCharlist, kindOf, type Term, Tuple } from "@isthmus/etf";
import { loadStrategy, type StrategyFactory } from "@isthmus/strategies";
import { isIsthmusError } from "@isthmus/wire";
import { stringify } from "yaml";
import { isthmusError } from "../errors.ts";
import { PORTS } from "./ports.ts";
import type { Settings } from "./settings.ts";

type Options = Record<string, unknown>;

const SYSTEM = atom("system");

/** The multicast group of skycluster, and of libcluster before 3.3. */
const OLD_GROUP = "230.1.1.251";

/** Keys of a topology that say which functions connect, and what they are when nothing else is said. */
const FUNCTIONS: Readonly<Record<string, readonly string[]>> = {
  connect: ["net_kernel:connect_node", "net_kernel:connect"],
  disconnect: ["erlang:disconnect_node", "net_kernel:disconnect"],
  list_nodes: ["erlang:nodes"],
};

const HEAD = `# Run it beside the BEAM with: isthmus form FILE. What is different: docs/form.md of isthmus.

# the BEAM node beside which this runs; an Elixir release has these variables
node:
  name: \${RELEASE_NODE}
  cookie: \${RELEASE_COOKIE}

# libcluster disconnects nodes that discovery no longer names (except with epmd, local-epmd, erlang-hosts and
# gossip). This does not, unless a topology has removal: immediately.
topologies:
`;

/**
 * Converts the configuration of libcluster, or of skycluster and libcluster 1 (one strategy, without `topologies`), into
 * one of `isthmus form`. What has no counterpart becomes a comment.
 * @param origin where it comes from, for the first comment
 * @throws IsthmusError `TOPOLOGIES_MISSING`
 */
export async function convert(
  { options, notes, others, version }: Settings,
  origin: string,
): Promise<string> {
  const { topologies, debug, ...flat } = Object.fromEntries(pairsOf(options));
  const old = version === undefined ? undefined : /^([012]|3\.[012])\./.test(version);
  const known = pairsOf(topologies ?? []).map(([name, given]) => [name, plain(given)] as const);
  const own = Object.entries(flat).map(([key, value]) => [key, plain(value)]);
  if (own.length > 0) {
    const { strategy = "Cluster.Strategy.Epmd", ...config } = Object.fromEntries(own);
    known.push(["main", { strategy, config }]);
  }
  if (known.length + others.length === 0) {
    const message = `${origin} has no topologies of libcluster and no query of dns_cluster.`;
    const hint = notes.length > 0 ? [] : ["If they are set at run time, ask a running node with --node."];
    throw isthmusError("TOPOLOGIES_MISSING", [message, ...notes, ...hint].join(" "));
  }
  const head = [`Made of ${origin} by isthmus convert.`, ...notes];
  if (known.length === 0)
    head.push(
      "No topology is chosen. Remove the # before those that apply, or give variables with --env NAME=VALUE.",
    );
  if (debug === true) head.push("debug is log: { level: debug } here.");
  const parts = [comment(head), HEAD, await convertAll(known, own.length > 0 || old)];
  for (const [condition, given] of others) {
    const all = pairsOf(given).map(([name, value]) => [name, plain(value)] as const);
    parts.push("\n", comment([`When ${condition}:`, (await convertAll(all, old)).trimEnd()]));
  }
  return parts.join("");
}

/** Topologies as YAML below `topologies`. */
async function convertAll(
  all: readonly (readonly [string, unknown])[],
  old: boolean | undefined,
): Promise<string> {
  const names = new Set<string>();
  const texts = all.map(([given, value]) => {
    let name = given;
    for (let i = 2; names.has(name); i++) name = `${given}_${i}`;
    names.add(name);
    return convertTopology(name, value, old);
  });
  return (await Promise.all(texts)).join("").replace(/^(?=.)/gm, "  ");
}

/** One topology as YAML, after comments about what is different. */
async function convertTopology(name: string, given: unknown, old: boolean | undefined): Promise<string> {
  const { strategy, config, ...others } = optionsOf(given);
  if (typeof strategy !== "string" || strategy.includes("#{")) {
    const why = source("its strategy", strategy ?? given ?? "") ?? "it has no strategy.";
    return comment([`${name} is not converted: ${why}`]);
  }
  const comments: string[] = [];
  const known = /^\$\{\w+:-(.*)\}$/.exec(strategy)?.[1] ?? strategy;
  const port = PORTS.get(known.replace(/^Elixir\./, ""));
  const factory = await loadStrategy(port?.strategy ?? known).catch((error: unknown) => {
    if (!isIsthmusError(error) || error.code !== "STRATEGY_UNKNOWN") throw error;
    comments.push(error.message);
    return undefined;
  });
  const options: Options = { ...port?.defaults };
  for (const [key, value] of Object.entries(optionsOf(config))) options[port?.names?.[key] ?? key] = value;
  if (port?.note !== undefined && !(String(port.unless) in options)) comments.push(port.note);
  if (typeof config === "string") comments.push(`Not converted: ${source("config", config) ?? config}`);
  const converted: Options = { strategy: factory?.strategyName ?? strategy };
  if (strategy !== known) {
    converted["strategy"] = strategy;
    comments.push(`The options are for ${known}: another strategy needs its own.`);
  }
  if (factory?.strategyName === "dns-cluster" && /^\$\{\w+\}$/.test(String(options["query"])))
    comments.push("dns_cluster does nothing where this variable is not set: remove the topology there.");
  if (factory?.strategyName === "epmd" && !("hosts" in options) && typeof config !== "string") {
    options["hosts"] = [];
    comments.push("The strategy has no hosts, so it connected nothing: name the nodes.");
  }
  if (factory?.strategyName === "gossip" && !("multicast_addr" in options || "broadcast_only" in options)) {
    if (old === true) options["multicast_addr"] = OLD_GROUP;
    if (old === undefined) comments.push(`For libcluster before 3.3 set multicast_addr: ${OLD_GROUP}`);
  }
  for (const [key, why] of refused(factory, options)) {
    comments.push(`Not converted: ${why}`);
    delete options[key];
  }
  if (factory?.strategyName === "postgres" && !("hostname" in options || "url" in options))
    comments.push("Name the database, such as with url: ${DATABASE_URL}");
  if (Object.keys(options).length > 0) converted["config"] = options;
  for (const [key, value] of Object.entries(others)) {
    const [module, function_] = Array.isArray(value) ? value : [];
    if (!(key in FUNCTIONS) || function_ === undefined)
      comments.push(`Not converted: ${source(key, value) ?? `${key} has no counterpart.`}`);
    else if (!FUNCTIONS[key]!.includes(`${module}:${function_}`)) converted[key] = value;
  }
  return comment(comments) + stringify({ [name]: converted }, { lineWidth: 0, flowCollectionPadding: false });
}

/** The options that cannot be written, each with the reason. */
function refused(factory: StrategyFactory | undefined, options: Options): Map<string, string> {
  const found = new Map<string, string>();
  const checked: Options = {};
  for (const [key, value] of Object.entries(options)) {
    const why = source(key, value);
    if (why !== undefined) found.set(key, why);
    // `isthmus form` checks what a variable stands for, and what is missing
    else if (factory?.accepts(key) === false || !JSON.stringify(value).includes("${")) checked[key] = value;
  }
  for (;;) {
    try {
      factory?.from(checked);
      return found;
    } catch (error) {
      const named = isIsthmusError(error) ? String(error.context["option"]) : "";
      const option =
        named in checked ? named : named.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
      if (!(option in checked)) return found;
      found.set(option, (error as Error).message);
      delete checked[option];
    }
  }
}

/** Why a value cannot be written: it has `#{source}` in it. */
function source(key: string, value: unknown): string | undefined {
  const code = /#\{(.*)\}/s.exec(typeof value === "string" ? value : JSON.stringify(value))?.[1];
  return code === undefined ? undefined : `only the application has ${key}: ${code}`;
}

/** Keyword lists and maps as objects, atoms and modules as their names; what YAML has not as `#{source}`. */
function plain(value: Term): unknown {
  if (typeof value !== "object") return value;
  if (value instanceof Atom) return value.text === "nil" ? null : value.text.replace(/^Elixir\./, "");
  // `isthmus form` takes names with commas between them
  if (value instanceof Uint8Array) return value.toString().replace(/^#\{list (.*)\}$/, "$1");
  if (value instanceof Float) return value.value;
  if (Array.isArray(value) && isCharlist(value)) return Buffer.from(value).toString("latin1");
  const pairs = pairsOf(value);
  if (pairs.length > 0 || kindOf(value) === "map") {
    const given = pairs.map(([key, item]) => [key, plain(item)] as const).filter(([, item]) => item !== null);
    // Keyword.get takes the first of two with the same key
    return Object.fromEntries(given.filter(([key], i) => given.findIndex(([one]) => one === key) === i));
  }
  if (Array.isArray(value)) return value.map(plain);
  const found = value instanceof Tuple ? plainTuple(value.elements) : undefined;
  return found ?? `#{${inspectTerm(value)}}`;
}

/** The entries of a keyword list or map; modules are no keys of a keyword list. */
function pairsOf(value: Term): (readonly [string, Term])[] {
  if (kindOf(value) === "map")
    return Array.from(value as Iterable<[Term, Term]>, ([key, item]) => [String(plain(key)), item]);
  const isPair = (item: Term): item is Tuple =>
    item instanceof Tuple &&
    item.size === 2 &&
    item.elements[0] instanceof Atom &&
    !/^Elixir\./.test(item.elements[0].text);
  if (!Array.isArray(value) || !value.every(isPair)) return [];
  return value.map(({ elements: [key, item] }) => [(key as Atom).text, item!]);
}

/**
 * `{:system, type, "NAME", default}` as a variable, numbers as an IP address, `{Module, :function, arguments}` as a list,
 * `{Module, options}` as an object.
 */
function plainTuple(elements: readonly Term[]): unknown {
  const [first, second, third] = elements;
  if (first === SYSTEM) {
    const [name, fallback] = elements.map(plain).slice(/^[a-z]+$/.test(String(second)) ? 2 : 1);
    return fallback === undefined ? `\${${name}}` : `\${${name}:-${fallback}}`;
  }
  if (elements.every(Number.isInteger) && elements.length === 4) return elements.join(".");
  if (elements.every(Number.isInteger) && elements.length === 8)
    return elements.map((part) => Number(part).toString(16)).join(":");
  if (first instanceof Atom && elements.length === 2) return { [String(plain(first))]: plain(second!) };
  if (!(second instanceof Atom) || !Array.isArray(third)) return undefined;
  const terms = third.map((item) => (item instanceof Atom ? `:${item.text}` : plain(item)));
  return [plain(first as Term), plain(second), terms];
}

function optionsOf(value: unknown): Options {
  return typeof value === "object" && value !== null && !Array.isArray(value) ? { ...value } : {};
}

function comment(lines: readonly string[]): string {
  return lines.map((line) => `${line.replace(/^/gm, "# ")}\n`).join("");
}
