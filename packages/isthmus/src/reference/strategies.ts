// Describes the options of every discovery strategy, for `isthmus explain` and the generated reference.

import { authenticatedGossip } from "@isthmus/strategies/authenticated-gossip";
import { cloudMap } from "@isthmus/strategies/cloud-map";
import { consul } from "@isthmus/strategies/consul";
import { custom } from "@isthmus/strategies/custom";
import { digitalocean } from "@isthmus/strategies/digitalocean";
import { dnsCluster, dnsPoll } from "@isthmus/strategies/dns-poll";
import { ec2 } from "@isthmus/strategies/ec2";
import { ecs } from "@isthmus/strategies/ecs";
import { epmd } from "@isthmus/strategies/epmd";
import { erlangHosts } from "@isthmus/strategies/erlang-hosts";
import { etcd } from "@isthmus/strategies/etcd";
import { gce } from "@isthmus/strategies/gce";
import { gossip } from "@isthmus/strategies/gossip";
import { STRATEGY_MODULES, schemaOf, snakeCase } from "@isthmus/strategies/internal";
import { kubernetes } from "@isthmus/strategies/kubernetes";
import { kubernetesDns } from "@isthmus/strategies/kubernetes-dns";
import { kubernetesDnssrv } from "@isthmus/strategies/kubernetes-dnssrv";
import { localEpmd } from "@isthmus/strategies/local-epmd";
import { nomad } from "@isthmus/strategies/nomad";
import { postgres } from "@isthmus/strategies/postgres";
import { rancher } from "@isthmus/strategies/rancher";
import type { Shape } from "../config/schema-types.ts";
import { takesFile } from "../config/strategy-secrets.ts";
import type { KeyFact } from "./keys.ts";

/** An option of a strategy. */
export interface OptionFact {
  /** The option's name in snake_case, as it is written in YAML. */
  readonly name: string;
  readonly aliases: readonly string[];
  readonly shape: Shape;
  /** Says whether the option is required, what it means, what its default is, and which aliases it has. */
  readonly description: string;
}

const quoted = (names: readonly string[]): string => names.map((name) => `\`${name}\``).join(", ");

function optionFact(key: string, schema: ReturnType<typeof schemaOf>): OptionFact {
  const shape = schema as unknown as Shape;
  const { aliases = [], description = "" } = schema;
  const given = Array.isArray(shape.default) ? `[${shape.default.join(", ")}]` : shape.default;
  const place = takesFile(schema);
  const parts = [
    shape.type !== "optional" && "Required.",
    description,
    place !== undefined &&
      `In a configuration file, ${place === "value" ? "it" : place} can be \`{ file: PATH }\`.`,
    given !== undefined && typeof given !== "object" && `Default: \`${given}\`.`,
    aliases.length > 0 && `Also ${quoted(aliases)}.`,
  ];
  return { name: snakeCase(key), aliases, shape, description: parts.filter(Boolean).join(" ") };
}

/**
 * Describes every strategy. This file imports all strategies, which is slow, so do not import it from
 * commands that only run a strategy.
 */
export const STRATEGY_FACTS = [
  dnsPoll,
  dnsCluster,
  kubernetesDns,
  kubernetesDnssrv,
  kubernetes,
  consul,
  nomad,
  etcd,
  ecs,
  cloudMap,
  ec2,
  gce,
  digitalocean,
  gossip,
  authenticatedGossip,
  postgres,
  epmd,
  localEpmd,
  erlangHosts,
  rancher,
  custom,
].map(({ strategyName: name, options = {} }) => ({
  name,
  modules: STRATEGY_MODULES.get(name) ?? [],
  options: Object.entries(options).map(([key, spec]) => optionFact(key, schemaOf(spec))),
}));

/**
 * Lists the topics for `isthmus explain`: each strategy (`strategy.ecs`) and each of its options
 * (`strategy.ecs.cluster`).
 */
export function strategyKeys(): readonly KeyFact[] {
  return STRATEGY_FACTS.flatMap(({ name, options }) => [
    {
      path: `strategy.${name}`,
      description: "A discovery strategy. Its options go under `config`.",
    },
    ...options.map((one) => ({ path: `strategy.${name}.${one.name}`, description: one.description })),
  ]);
}

/** What the page says under a strategy, in addition to its options. */
const NOTES: Readonly<Record<string, string>> = {
  consul:
    "The files that Consul's variables name are read for each request. An unusable one is skipped with a warning, except that `CONSUL_CACERT` causes an error.",
  custom: "An answer may have up to 10,000 names, and a paginated `url` up to 100 pages.",
};

/** The options that the page describes at its top, each in the words of the strategy that is named here. */
const COMMON_OPTIONS: Readonly<Record<string, string>> = {
  node_basename: "consul",
  polling_interval: "kubernetes",
  use_port: "consul",
  announce: "gossip",
  ca_file: "etcd",
  cert_file: "etcd",
  key_file: "etcd",
  tls_server_name: "etcd",
};
const COMMON = "common-options";

/** Splits a description into sentences, without what the top of the page says about all options. */
export function sentencesOnPage(description: string): string[] {
  return description
    .replace(", in milliseconds", "")
    .split(/(?<=\.) /)
    .filter((one) => one !== "Default: `false`." && !one.endsWith(" can be `{ file: PATH }`."));
}

/** An option that the page has described, and the anchor of its chapter. */
interface Described {
  readonly place: string;
  readonly name: string;
  readonly sentences: readonly string[];
}

const isDefault = (sentence: string): boolean => /^(Default: |Required\.)/.test(sentence);

/** Whether an option says all that an earlier one says. It may have its own default, and may say more. */
function buildsOn({ name, sentences }: Described, earlier: Described): boolean {
  if (name.replace("application_name", "node_basename") !== earlier.name) return false;
  // A short description is easier to read again than to look up.
  const isShort =
    earlier.place !== COMMON && earlier.sentences.filter((one) => !isDefault(one)).join().length < 80;
  if (isShort && sentences.join() !== earlier.sentences.join()) return false;
  return earlier.sentences.every(
    (one) => sentences.includes(one) || (isDefault(one) && sentences.some(isDefault)),
  );
}

/** Generates the reference page. What several strategies share is described only once. */
export function strategiesPage(): string {
  const list = new Intl.ListFormat("en-GB");
  const common = Object.entries(COMMON_OPTIONS).map(([name, strategy]): Described => {
    const { options } = STRATEGY_FACTS.find((one) => one.name === strategy)!;
    const { description } = options.find((one) => one.name === name)!;
    return { place: COMMON, name, sentences: sentencesOnPage(description) };
  });
  const described = [...common];
  const entry = ({ name, sentences }: Described): string => `- \`${name}\`: ${sentences.join(" ")}`;
  const chapters = STRATEGY_FACTS.map(({ name: place, modules, options }) => {
    const own: string[] = [];
    const shared = new Map<string, string[]>();
    for (const { name, description } of options) {
      const option = { place, name, sentences: sentencesOnPage(description) };
      const earlier = described.find((one) => buildsOn(option, one));
      if (earlier === undefined) {
        own.push(entry(option));
        described.push(option);
        continue;
      }
      const rest = option.sentences.filter((one) => !earlier.sentences.includes(one));
      if (rest.length > 0) own.push(`- [\`${name}\`](#${earlier.place}): ${rest.join(" ")}`);
      else shared.set(earlier.place, [...(shared.get(earlier.place) ?? []), name]);
    }
    const links = Array.from(shared, ([anchor, names]) =>
      names.map((name) => `[\`${name}\`](#${anchor})`),
    ).flat();
    const paragraphs = [
      `## ${place}`,
      modules.length > 0 && `Also ${quoted(modules)}.`,
      own.join("\n"),
      links.length > 0 && `It also takes ${list.format(links)}.`,
      NOTES[place],
    ];
    return `${paragraphs.filter(Boolean).join("\n\n")}\n`;
  });
  return `# Options of the strategies

These options go under a topology's \`config\` key, as [Discovery](../guides/discovery.md) shows. In JavaScript, their names are in camelCase.

Times are in milliseconds, and a switch is \`false\` unless it has another default. Secrets [can be files](../guides/discovery.md#secrets). Any file that a strategy reads must be UTF-8 and at most 1 MiB.

## Common options

Each strategy lists the options that it takes. If an option is a link, it is described here or under an earlier strategy, and its entry gives only what differs. \`application_name\` means the same as \`node_basename\`.

${common.map(entry).join("\n")}

${chapters.join("\n")}`;
}
