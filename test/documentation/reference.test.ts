// The reference pages are generated from the source. `npm run docs` writes them.
import { describe, expect, it, vi } from "vitest";
import { METRICS, Metrics } from "../../packages/isthmus/src/admin/metrics.ts";
import { explainTopic } from "../../packages/isthmus/src/cli/commands/explain.ts";
import { wholeSchema } from "../../packages/isthmus/src/config/schema.ts";
import { wholeSchema as formSchema } from "../../packages/isthmus/src/form/config.ts";
import { errorFacts } from "../../packages/isthmus/src/reference/errors.ts";
import { ACCEPT_FACT, type KeyFact, keyFacts } from "../../packages/isthmus/src/reference/keys.ts";
import { LOG_MESSAGES } from "../../packages/isthmus/src/reference/log-messages.ts";
import { strategiesPage } from "../../packages/isthmus/src/reference/strategies.ts";
import { RUNNING } from "../../packages/isthmus/test/admin/sample.ts";
import { loggedBy } from "./log-messages.ts";
import { alertsPage, commandsPage, warningsPage } from "./reference-lists.ts";

const list = (entries: readonly string[]): string => entries.map((entry) => `- ${entry}\n`).join("");
const named = (names: Iterable<string>): string => Array.from(names, (name) => `\`${name}\``).join(", ");
const alphabetical = (a: string, b: string): number => (a.toLowerCase() < b.toLowerCase() ? -1 : 1);

/** Groups of codes that the page only lists. Every other code gets its meaning and its fix. */
const ONLY_NAMED: readonly (readonly [string, RegExp])[] = [
  [
    "A setting is wrong, and the message says which",
    /^(\w*OPTIONS?_\w+|\w*ENVIRONMENT_INVALID|\w*NAME_INVALID|CONFIG_\w+|COOKIE_\w+|TLS_OPTFILE_INVALID|TAP_INVALID|TOPOLOGY_\w+|STRATEGY_UNKNOWN|PEER_DEPENDENCY_MISSING)$/,
  ],
  [
    "A command could not finish, and has printed why",
    /^(ELIXIR_\w+|FILE_UNUSABLE|(BEAM|CLUSTERS|DEBUG_INFO|TOPOLOGIES)_MISSING|DISCOVERY_SILENT|(CONFORM|STATUS)_UNREACHABLE)$/,
  ],
  ["A term is invalid or exceeds one of the codec's limits", /^ETF_/],
  ["The embedded epmd has refused a request", /^EPMD_(REQUEST|TOO_MANY)_/],
  ["`isthmus attach` has failed, and has printed why", /^ATTACH_/],
  [
    "The other side does not speak the expected protocol. Check which program listens there",
    /^(CONTROL_\w+|(FRAME|HANDSHAKE|EPMD_REPLY)_MALFORMED|EPMD_NO_REPLY|HTTP_BODY_INVALID|TRUNK_PROTOCOL)$/,
  ],
  [
    "The two nodes already have another connection, which is used instead",
    /^(CONNECTION_REPLACED|HANDSHAKE_ALREADY_CONNECTED|HANDSHAKE_NOK)$/,
  ],
  [
    "Your code called the library at the wrong time, for example after closing a node",
    /^(CLUSTER_STOPPED|HANDSHAKE_OUT_OF_ORDER|NODE_CLOSED|NODE_IS_SELF|PROCESS_DEAD|RAISED)$/,
  ],
  [
    "A process of `@isthmus/core` could not do what your code asked for",
    /^(NAME_TAKEN|PROCESS_LIMIT|RECEIVE_TIMEOUT|SPAWN_REFUSED|SYS_REFUSED|TEXT_EXPECTED)$/,
  ],
  ["Another problem with epmd", /^EPMD_(?!UNREACHABLE|NAME_TAKEN)/],
  [
    "Another problem in the handshake",
    /^HANDSHAKE_(?!CLOSED|COOKIE_REJECTED|NAME_MISMATCH|NOT_ALLOWED|PEER_SPEAKS_TLS)/,
  ],
  ["Another problem with a trunk", /^TRUNK_(?!AUTHENTICATION|UNREACHABLE)/],
  ["A lease could not be taken or renewed", /^LEASE_/],
  ["Another problem with TLS", /^TLS_(CLOSED|NEGOTIATION_FAILED)$/],
  ["A mirror could not start", /^MIRROR_/],
  ["An address or a port cannot be used", /^(ADMIN_)?LISTEN_FAILED$/],
  [
    "Discovery or `isthmus form` could not reach a service or a node",
    /^(CONNECT_\w+|DISCONNECT_FAILED|DISCOVERY_FAILED|HTTP_\w+|LOCAL_NODE_\w+|PEER_UNREACHABLE|STRATEGY_FAILED)$/,
  ],
];

/** Several codes end with this advice, which the page has once. */
const MAY_HAVE_RUN = " The request may have run, so repeat it only if running it twice does no harm.";

/**
 * Whether advice follows from the message or the meaning, so that only `isthmus explain` prints it. That is
 * so for one sentence that names no key, command or field.
 */
const isObvious = (advice: string): boolean => !/`|\. /.test(advice);

/** Such advice on an error code tells the reader only to look at what the meaning has named. */
const LOOK_AT_IT =
  /^(Check|Choose|Correct|Fix|Follow|Look for the|Set the same|St(art|op)|Unregister|Upgrade)\b/;

function errors(): string {
  const groups = new Map(ONLY_NAMED.map(([title]): [string, string[]] => [title, []]));
  const [entries, harmless, mayHaveRun]: [string[], string[], string[]] = [[], [], []];
  for (const [code, set] of errorFacts()) {
    const facts = [...set];
    const [title] = ONLY_NAMED.find(([, codes]) => codes.test(code)) ?? [];
    const isHarmless = facts.every(({ advice }) => advice === "No action is needed.");
    if (isHarmless) harmless.push(code);
    else if (title !== undefined) groups.get(title)!.push(code);
    else {
      const text = facts.map(({ meaning, advice }) => {
        const own = advice.replace(MAY_HAVE_RUN, "");
        return isObvious(own) && LOOK_AT_IT.test(own) ? meaning : `${meaning} ${own}`;
      });
      if (facts.some(({ advice }) => advice.includes(MAY_HAVE_RUN))) mayHaveRun.push(code);
      entries.push(`\`${code}\`: ${text.join(" Or: ")}`);
    }
  }
  groups.set("No action is needed", harmless);
  return `# Errors

\`isthmus explain CODE\` prints what a code means and how to fix the problem. This page leaves out the obvious fixes, and only lists the [further codes](#further-codes).

A failed request [may have run](../nodejs/client-guide.md#errors), so repeat it only if running it twice does no harm. That applies above all to ${named(mayHaveRun)}.

${list(entries)}
## Further codes

${list(Array.from(groups, ([title, codes]) => `${title}: ${named(codes)}.`))}`;
}

function log(): string {
  const messages = new Map<string, { levels: Set<string>; texts: Set<string> }>();
  for (const [name, facts] of Object.entries(LOG_MESSAGES)) {
    const logged = loggedBy(name);
    // Several packages can log the same message.
    for (const [message, { meaning, advice }] of Object.entries(facts)) {
      const { levels, texts } = messages.getOrInsert(message, { levels: new Set(), texts: new Set() });
      for (const level of logged.get(message) ?? []) levels.add(level);
      texts.add(advice === undefined ? meaning : `${meaning} ${advice}`);
    }
  }
  const left = new Set([...messages.keys()].sort(alphabetical));
  /** Takes the messages that are left and have one of these levels. */
  const take = (...levels: string[]): string[] =>
    [...left].filter(
      (one) => levels.some((level) => messages.get(one)!.levels.has(level)) && left.delete(one),
    );
  const explained = (taken: readonly string[]): string =>
    list(taken.map((one) => `\`${one}\`: ${[...messages.get(one)!.texts].join(" Or: ")}`));
  return `# Log messages

Every log line has a fixed message that you can alert on. The details are in its fields, usually \`code\` and \`reason\`. Search this page for a
message, or run \`isthmus explain MESSAGE\`.

A denial is logged without the message's values, and identical denials within 30 seconds become one line. If the disk is full, the bridge keeps
running, and counts the lines that it drops.

## Errors

${explained(take("error"))}
## Warnings

Some of these are logged at a lower level when they repeat.

${explained(take("warn", "varies"))}
## Info

These record normal operation, and need no action: ${named(take("info"))}.

## Debug

These appear only with \`log: { level: debug }\`: ${named(left)}.
`;
}

async function metrics(): Promise<string> {
  const sample = new Metrics();
  const groups = RUNNING.bridge!.groups.map((one) => ({ ...one, broadcasts: { filtered: 1, dropped: 1 } }));
  const bridge = { ...RUNNING.bridge, groups, tracing: { exported: 1, lost: { refused: 1 } } };
  const text = await sample.collect({ ...RUNNING, bridge } as never, { ready: true, reasons: [] } as never);
  sample.close();
  // types and labels are read from this text, so a metric that the sample lacks would be missing on the page
  const lacking = Object.keys(METRICS).filter((name) => !text.includes(`# HELP ${name} `));
  expect(lacking, "Give these metrics a value in packages/isthmus/test/admin/sample.ts").toEqual([]);
  const entries = Array.from(text.matchAll(/^# HELP (isthmus_\w+) (.*)\n# TYPE \w+ (\w+)$/gm), (found) => {
    const [, name, help, type] = found as unknown as [string, string, string, string];
    // the page has no types, because the names tell them
    expect(type === "counter", name).toBe(name.endsWith("_total"));
    const lines = text.matchAll(new RegExp(`^${name}(?:_count)?\\{(.*)\\} `, "gm"));
    const labels = new Set(
      Array.from(lines, ([, one]) => Array.from(one!.matchAll(/(\w+)="/g), ([, label]) => label)).flat(),
    );
    const series = labels.size === 0 ? name : `${name}{${[...labels].join()}}`;
    return `\`${series}\`: ${help}${type === "histogram" ? " A histogram." : ""}`;
  });
  return `# Metrics

[\`/metrics\`](operations.md#health) serves these metrics for Prometheus, along with the standard Node.js metrics. Names that end in \`_total\` are counters. The others are gauges, unless they are marked as histograms.

${list(entries.sort(alphabetical))}`;
}

/** What the rules at the top of the page say about all keys. */
const SAID_AT_THE_TOP =
  / Default: (`false`|none|no limit)\.$|(: a string|, as a string) or `\{ file: PATH \}`(?=\.)/g;

function configuration(): string {
  const isWithin = (inner: string, outer: string): boolean =>
    inner.startsWith(outer) && /^(\[\])?\./.test(inner.slice(outer.length));
  /** The chapter that describes a key, by the key's name and its description. */
  const described = new Map<string, string>();
  const chapter = (facts: readonly KeyFact[], top: KeyFact, mark: string): string => {
    const keys = facts
      .filter(({ path }) => isWithin(path, top.path))
      .map(({ path, description }) => ({
        path: path.slice(top.path.length).replace(/^(\[\])?\.(NAME\.)?/, ""),
        description,
      }));
    const entries: string[] = [];
    const above = new Map<string, string[]>();
    for (const { path, description } of keys) {
      const name = path.split(".").at(-1);
      const outer = keys.findLast((one) => isWithin(path, one.path));
      // `cookie` shows `{ home: true }`
      if (outer?.description.includes(`{ ${name}: `)) continue;
      // a few words, such as "Where the server listens.", add nothing to the keys that follow
      if (description.split(" ").length <= 5 && keys.some((one) => isWithin(one.path, path))) continue;
      const text = `${name} ${description}`;
      const first = described.get(text) ?? top.path;
      // Within one chapter, the same words may be about different things, such as two certificates.
      if (first === top.path && (mark === "##" || !described.has(text)))
        entries.push(`\`${path}\`: ${description}`);
      else if (![...above.values()].flat().some((one) => isWithin(path, one)))
        above.set(first, [...(above.get(first) ?? []), path]);
      described.set(text, first);
    }
    const parts = [`${mark} ${top.path}\n`, `${top.description}\n`];
    if (entries.length > 0) parts.push(list(entries));
    for (const [first, paths] of above) parts.push(`As under [\`${first}\`](#${first}): ${named(paths)}.\n`);
    return parts.join("\n");
  };
  const chapters = (schema: Parameters<typeof keyFacts>[0], mark: string): string => {
    const facts = keyFacts(schema).map(({ path, description }) => ({
      path,
      description: description.replace(SAID_AT_THE_TOP, "").replace("A PEM file with the ", "The "),
    }));
    const tops = facts.filter(({ path }) => /^\w+$/.test(path));
    return tops.map((top) => chapter(facts, top, mark)).join("\n");
  };
  return `# Configuration reference

This page lists every key of \`isthmus.yaml\` and [\`form.yaml\`](#isthmus-form). \`isthmus explain KEY\` describes one. \`NAME\` stands for
a name of your choice. [Strategy options](strategies.md) have their own page. These rules apply to the whole file:

- Unless a key names its default, a switch is \`false\`, and a list or a limit is not set.
- Unknown keys are errors. Top-level keys that start with \`x-\` are ignored, so you can define YAML anchors there and merge them with \`<<: *name\`.
- A list of one name or pattern needs no brackets, except under \`discovery.hosts\`. Write a name that contains a space or a comma as an atom: \`':"a name"'\`.
- Any value can contain an environment variable, \`\${NAME}\`, or \`\${NAME:-default}\` if it may be unset or empty and is not a secret. Inside \`{ }\` and \`[ ]\`, put such a value in quotes. Write \`$\${\` for a literal \`\${\`.
- Certificates and private keys are PEM files. A secret, token, password or passphrase can be a string, \`{ file: PATH }\` or [another form](../guides/cookies.md#where-secrets-go).
- A relative path starts from the file's folder, and \`~/\` from the home folder. This includes paths in strategy options and the program of a \`command\`, but not its arguments or a shell command.
- The file and the files that it names must be UTF-8. It can have up to 8 MiB, 150,000 YAML tokens (2,000 to 4,000 routes), 100 levels of nesting, and 30,000 values after aliases are expanded. A certificate or secret file can have up to 1 MiB.

${chapters(wholeSchema, "##")}
## ${ACCEPT_FACT.path}

Any entry of either file can have this key. ${ACCEPT_FACT.description} [Warnings](warnings.md) lists the names.

## isthmus form

${chapters(formSchema, "###")}`;
}

describe("the reference is current; npm run docs writes", () => {
  it.each([
    ["errors.md", errors],
    ["log.md", log],
    ["metrics.md", metrics],
    ["configuration.md", configuration],
    ["strategies.md", strategiesPage],
    ["commands.md", commandsPage],
    ["alerts.md", alertsPage],
    ["warnings.md", warningsPage],
  ])("%s", async (name, text) => {
    await expect(await text()).toMatchFileSnapshot(`../../docs/reference/${name}`);
  });
});

it.each(Object.entries(LOG_MESSAGES))("%s explains what it logs, in log-messages.ts", (name, facts) => {
  expect(Object.keys(facts).sort()).toEqual([...loggedBy(name).keys()].sort());
});

it("isthmus explain has the meaning and the advice of each code and message, which the pages may only name", {
  tags: ["long"],
}, () => {
  const topics = [
    ...Array.from(errorFacts(), ([code, facts]) => Array.from(facts, (fact) => [code, fact] as const)).flat(),
    ...Object.values(LOG_MESSAGES).flatMap((facts) => Object.entries(facts)),
  ];
  const printed = vi.spyOn(console, "log").mockImplementation(() => undefined);
  try {
    for (const [topic, { meaning, advice = "" }] of topics) {
      explainTopic([topic]);
      const text = String(printed.mock.lastCall).replaceAll(/\s+/g, " ");
      expect(text).toContain(meaning);
      expect(text).toContain(advice);
    }
  } finally {
    printed.mockRestore();
  }
});

it("isthmus explain has the options of strategies", () => {
  const printed = vi.spyOn(console, "log").mockImplementation(() => undefined);
  try {
    explainTopic(["strategy.dns-poll"]);
    expect(String(printed.mock.lastCall)).toMatch(/^strategy\.dns-poll\.query\n {2}Required\./m);
  } finally {
    printed.mockRestore();
  }
});

it.each(["accept_warnings", "routes[0].accept_warnings"])("isthmus explain knows %s", (topic) => {
  const printed = vi.spyOn(console, "log").mockImplementation(() => undefined);
  try {
    expect(explainTopic([topic])).toBe(0);
    expect(String(printed.mock.lastCall)).toMatch(/^accept_warnings\n {2}The names of the warnings/);
  } finally {
    printed.mockRestore();
  }
});
