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

/** Most strategies have an option that begins with this text, so the page has it once, at its top. */
export const BASENAME_TEXT =
  "The part of the node names before `@`. If you write a pattern such as `shop-*` or a list such as `shop,web`, each host's epmd is asked for matching nodes.";

/** What the page says under a strategy, in addition to its options. */
const NOTES: Readonly<Record<string, string>> = {
  consul:
    "The files that Consul's variables name are read again for each request. An unusable token, certificate or key file from a variable is skipped with the log message `consul variable ignored`, but an unusable `CONSUL_CACERT` is an error.",
  custom: "An answer may have up to 10,000 names, and a paginated `url` up to 100 pages.",
};

/** Generates the reference page. An option that several strategies share is described only once. */
export function strategiesPage(): string {
  const list = new Intl.ListFormat("en-GB");
  /** Maps the text of each option to the first strategy that describes it. */
  const described = new Map<string, string>();
  const chapters = STRATEGY_FACTS.map(({ name, modules, options }) => {
    const own: string[] = [];
    const shared = new Map<string, string[]>();
    for (const option of options) {
      const text = option.description.replace(BASENAME_TEXT, "The [basename](#basenames).");
      const entry = `- \`${option.name}\`: ${text}`;
      const first = described.get(entry);
      if (first === undefined) {
        own.push(entry);
        described.set(entry, name);
      } else shared.set(first, [...(shared.get(first) ?? []), option.name]);
    }
    const paragraphs = [
      `## ${name}`,
      modules.length > 0 && `Also ${quoted(modules)}.`,
      own.join("\n"),
      ...Array.from(
        shared,
        ([strategy, names]) =>
          `It shares ${list.format(names.map((one) => `\`${one}\``))} with [${strategy}](#${strategy}).`,
      ),
      NOTES[name],
    ];
    return `${paragraphs.filter(Boolean).join("\n\n")}\n`;
  });
  return `# Options of the strategies

These options go under a topology's \`config\` key, as [Discovery](../guides/discovery.md) shows. In JavaScript, their names are in camelCase. An option that two strategies share is described only under the first. Any file that a strategy reads must be UTF-8 and at most 1 MiB.

## Basenames

Most strategies find only hosts, so they also take \`node_basename\` or \`application_name\`:

> ${BASENAME_TEXT}

${chapters.join("\n")}`;
}
