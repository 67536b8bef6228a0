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
  const parts = [
    shape.type !== "optional" && "Required.",
    description,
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

const sentences = ({ description }: OptionFact): string[] => description.split(/(?<=\.) (?=[A-Z`])/);
const isDefault = (sentence: string): boolean => /^(Required\.|Default: )/.test(sentence);
const isAlias = (sentence: string): boolean => sentence.startsWith("Also `");

/**
 * Checks whether `option` means the same as `earlier`, an option of another strategy.
 * @returns the sentences that the description of `option` adds to the description of `earlier`, or undefined
 * if the options differ in name or meaning
 */
function beyond(option: OptionFact, earlier: OptionFact): string[] | undefined {
  const [own, there] = [sentences(option), sentences(earlier).filter((one) => !isAlias(one))];
  const meaning = there.filter((one) => !isDefault(one));
  if (
    option.name !== earlier.name ||
    !(meaning.length > 0 ? meaning : there).every((one) => own.includes(one))
  )
    return undefined;
  const more = own.filter((one) => !there.includes(one));
  return there.some(isDefault) && !own.some(isDefault) ? ["Default: none.", ...more] : more;
}

/** Generates the reference page. An option that several strategies share is described only once. */
export function strategiesPage(): string {
  const described: { strategy: string; option: OptionFact }[] = [];
  const chapters = STRATEGY_FACTS.map(({ name, modules, options }) => {
    let own = "";
    const shared = new Map<string, string[]>();
    for (const option of options) {
      const first = described.find((earlier) => beyond(option, earlier.option) !== undefined);
      if (first === undefined) {
        own += `- \`${option.name}\`: ${option.description}\n`;
        described.push({ strategy: name, option });
        continue;
      }
      const more = beyond(option, first.option)?.join(" ");
      const entry = `\`${option.name}\`${more && ` (${more})`}`;
      shared.set(first.strategy, [...(shared.get(first.strategy) ?? []), entry]);
    }
    for (const [strategy, entries] of shared)
      own += `- As [${strategy}](#${strategy}): ${entries.join(", ")}\n`;
    return [`## ${name}\n`, modules.length > 0 && `Also ${quoted(modules)}.\n`, own]
      .filter(Boolean)
      .join("\n");
  });
  return `# Options of the strategies

These options go under a topology's \`config\` key. In JavaScript, the option names are in camelCase. An unknown option is an error. [Discovery](../guides/discovery.md) has examples.

An entry that starts with "As" lists options that have the same meaning and default as in another strategy. Any differences, including alternative names, are in parentheses.

${chapters.join("\n")}`;
}
