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

/** Generates the reference page. An option that several strategies share is described only once. */
export function strategiesPage(): string {
  const list = new Intl.ListFormat("en-GB");
  /** Maps the text of each option to the first strategy that describes it. */
  const described = new Map<string, string>();
  const chapters = STRATEGY_FACTS.map(({ name, modules, options }) => {
    const own: string[] = [];
    const shared = new Map<string, string[]>();
    for (const option of options) {
      const entry = `- \`${option.name}\`: ${option.description}`;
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
    ];
    return `${paragraphs.filter(Boolean).join("\n\n")}\n`;
  });
  return `# Options of the strategies

These options go under a topology's \`config\` key. In JavaScript, the option names are in camelCase. An unknown option is an error. [Discovery](../guides/discovery.md) has examples.

An option that two strategies share has the same meaning, default and alternative names in both, so it is described only under the first.

${chapters.join("\n")}`;
}
