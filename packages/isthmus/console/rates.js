// Turns the counters of /status into rates and readable strings. The console and the CLI share it.

/** Rates cover the last ten seconds. */
const WINDOW_MS = 10_000;
const HISTORY = 60;

const keyOf = ({ from, to, name }) => JSON.stringify([from, to, name]);
const sum = (numbers) => numbers.reduce((total, one) => total + one, 0);

export class Rates {
  #past = [];
  #history = new Map();

  next(bridge, now) {
    const routes = new Map(routeNodes(bridge.targets ?? []).map((one) => [keyOf(one), one]));
    const traffic = new Map(
      bridge.traffic.map((one) => [keyOf(one), withRoute(one, routes.get(keyOf(one)))]),
    );
    const last = this.#past.at(-1)?.traffic;
    // the counters start from zero when the bridge restarts
    if (last && [...traffic].some(([key, one]) => one.messages < (last.get(key)?.messages ?? 0)))
      this.#past = [];
    this.#past.push({ now, traffic });
    while (this.#past.length > 2 && now - this.#past[0].now > WINDOW_MS) this.#past.shift();
    const first = this.#past[0];
    const previous = this.#past.at(-2) ?? first;
    const history = new Map();
    const rates = Array.from(traffic, ([key, one]) => {
      const since = (past, field) => one[field] - (past.traffic.get(key)?.[field] ?? 0);
      const perSecond = (past, field) =>
        now > past.now ? (since(past, field) * 1000) / (now - past.now) : 0;
      const old = first.traffic.get(key)?.durations;
      const durations = one.durations.map((count, i) => count - (old?.[i] ?? 0));
      const values = [...(this.#history.get(key) ?? [])];
      if (previous.now < now) values.push(perSecond(previous, "messages"));
      history.set(key, values);
      return {
        from: one.from,
        to: one.to,
        name: one.name,
        isRule: one.isRule,
        nodes: one.nodes?.map((node) => nodeRates(node, first.traffic.get(key)?.nodes, now - first.now)),
        history: values.slice(-HISTORY),
        messages: perSecond(first, "messages"),
        bytes: perSecond(first, "bytes") + perSecond(first, "answerBytes"),
        failures: perSecond(first, "failures"),
        answers: perSecond(first, "answers"),
        median: quantile(durations, bridge.durationBounds, 0.5),
        slowest: quantile(durations, bridge.durationBounds, 0.95),
      };
    });
    this.#history = history;
    return rates.sort((a, b) => b.messages - a.messages || (keyOf(a) < keyOf(b) ? -1 : 1));
  }
}

/**
 * Adds the route's nodes to its traffic. For a function of an `rpc` rule, it shows the finished calls as messages,
 * because the bridge counts that function's messages under `(rpc)`.
 */
function withRoute(traffic, route) {
  const isRule = route?.kind === "function" && traffic.messages === 0;
  // An abandoned call has a duration and is a failure too.
  const answers = sum(traffic.durations) - (traffic.abandoned ?? 0);
  const messages = isRule ? answers + traffic.failures : traffic.messages;
  return { ...traffic, answers, messages, isRule, nodes: route?.nodes };
}

function nodeRates(current, earlier, ms) {
  const before = earlier?.find(({ node }) => node === current.node);
  const since = (field) => Math.max(0, current[field] - (before?.[field] ?? 0));
  const perSecond = (field) => (ms > 0 ? (since(field) * 1000) / ms : 0);
  const { node, state, inFlight } = current;
  const mean = since("answered") > 0 ? since("durationMs") / since("answered") : undefined;
  return { node, state, inFlight, answers: perSecond("answered"), failures: perSecond("failures"), mean };
}

export function routeNodes(targets) {
  const routes = new Map();
  for (const { from, to, name, kind, nodes } of targets) {
    const key = keyOf({ from, to, name });
    const known = routes.get(key)?.nodes ?? [];
    const added = nodes.filter(({ node }) => !known.some((one) => one.node === node));
    routes.set(key, { from, to, name, kind, nodes: [...known, ...added] });
  }
  return [...routes.values()];
}

/** Merges denials that have the same fix. For example, a denied call is reported twice, as a call and as a monitor. */
export function merged(denials) {
  const found = new Map();
  for (const { operation, count, secondsAgo, ...about } of denials) {
    const key = JSON.stringify(about);
    const one = found.get(key) ?? { ...about, operations: [], count: 0, ago: "" };
    one.operations.push(operation);
    if (one.operations.length > 1) one.operations = one.operations.filter((word) => word !== "monitor");
    one.count = Math.max(one.count, count);
    one.ago ||= ago(secondsAgo);
    found.set(key, one);
  }
  return [...found.values()];
}

/** Estimates a quantile from histogram buckets. It interpolates within the bucket, as Prometheus does. */
function quantile(counts, bounds, part) {
  const total = sum(counts);
  if (total === 0) return undefined;
  let left = total * part;
  const at = counts.findIndex((count) => {
    left -= count;
    return left <= 0;
  });
  if (at < 0 || at >= bounds.length) return bounds.at(-1);
  const low = at === 0 ? 0 : bounds[at - 1];
  return low + (bounds[at] - low) * (1 + left / counts[at]);
}

const rounded = (value) => (value >= 10 || value === 0 ? String(Math.round(value)) : value.toFixed(1));

function scaled(value, step, units) {
  let unit = 0;
  while (value >= step * 0.9995 && unit < units.length - 1) {
    value /= step;
    unit++;
  }
  return `${rounded(value)}${units[unit]}`;
}

/** Formats a `groups` entry the way the configuration names it, such as `MyApp.PubSub` or `room_* (Shop.Groups)`. */
export function sharedGroups({ scope, groups }) {
  const pubSub = scope === "Elixir.Phoenix.PubSub" && /^'Elixir\.(.+)\.Adapter'$/.exec(groups[0]);
  return pubSub ? pubSub[1] : `${groups.join(", ")} (${scope.replace(/^Elixir\./, "")})`;
}

/** Says which topics of a PubSub cross, such as `the topics orders:* except orders:draft:*`. */
export function crossingTopics({ topics, exceptTopics = [] }) {
  const some =
    topics === undefined
      ? "all topics"
      : topics.length === 0
        ? "no topics"
        : `the topics ${topics.join(", ")}`;
  return exceptTopics.length === 0 ? some : `${some} except ${exceptTopics.join(", ")}`;
}

/** The facts about the broadcasts of a `groups` entry that are worth showing. */
export function broadcastNotes({ broadcasts, from, to }) {
  if (broadcasts === undefined) return [];
  const { topics, exceptTopics, filtered, dropped, poolSizes } = broadcasts;
  return [
    (topics ?? exceptTopics) &&
      `${crossingTopics(broadcasts)}, ${counted(filtered, "broadcast")} kept at home`,
    dropped > 0 && `${counted(dropped, "broadcast")} dropped because the site was too slow`,
    poolSizes &&
      `broadcasts are lost, because pool_size is ${poolSizes.from} in ${from} and only ${poolSizes.to} in ${to}`,
  ].filter(Boolean);
}

export const readable = (name) => name.replace(/^(?:Elixir\.)?([A-Z][\w.]*):(\S+\/\d+)$/, "$1.$2");

/** Formats a count with its noun, such as `1 node` or `2 nodes`. */
export const counted = (count, what) => `${count} ${what}${count === 1 ? "" : "s"}`;

export const times = (count) => (count === 1 ? "once" : `${count} times`);
export const ago = (seconds) => (seconds < 60 ? "just now" : `${Math.floor(seconds / 60)} min ago`);
export const short = (value) => scaled(value, 1000, ["", "k", "M", "G"]);
export const duration = (ms) => (ms === undefined ? "–" : scaled(ms, 1000, [" ms", " s"]));
export const size = (bytes) => scaled(bytes, 1000, [" B", " kB", " MB", " GB"]);

/** Escapes control and bidirectional characters as `\uXXXX`. */
export const legible = (text) =>
  text.replace(/[^\P{C}\n]/gu, (character) => `\\u${character.codePointAt(0).toString(16).padStart(4, "0")}`);
