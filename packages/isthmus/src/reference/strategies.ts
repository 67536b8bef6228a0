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
  /** In snake_case. */
  readonly name: string;
  readonly aliases: readonly string[];
  readonly shape: Shape;
  /** Whether it is required, its meaning, its default, and its other names. */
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

/** Every strategy with its names in other programs, and its options. Commands that run one load only that one. */
export const STRATEGY_FACTS = [
  ...[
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
  ],
  ...[digitalocean, gossip, postgres, epmd, localEpmd, erlangHosts, rancher, custom],
].map(({ strategyName: name, options = {} }) => ({
  name,
  modules: STRATEGY_MODULES.get(name) ?? [],
  options: Object.entries(options).map(([key, spec]) => optionFact(key, schemaOf(spec))),
}));

/** For `isthmus explain`: `strategy.ecs`, and `strategy.ecs.cluster` within it. */
export function strategyKeys(): readonly KeyFact[] {
  return STRATEGY_FACTS.flatMap(({ name, options }) => [
    {
      path: `strategy.${name}`,
      description: `A strategy. \`isthmus explain strategy.${name}\` has its options, which stand below \`config\`.`,
    },
    ...options.map((one) => ({ path: `strategy.${name}.${one.name}`, description: one.description })),
  ]);
}

/** The page of the reference. */
export function strategiesPage(): string {
  const described = new Set<string>();
  const chapters = STRATEGY_FACTS.map(({ name, modules, options }) => {
    const entries = options.map((one) => `- \`${one.name}\`: ${one.description}\n`);
    const above = options.filter((_, i) => described.has(entries[i]!)).map((one) => one.name);
    const own = entries.filter((entry) => !described.has(entry)).join("");
    // "as above" means the last entry of that name
    for (const entry of described)
      if (!entries.includes(entry) && options.some((one) => entry.startsWith(`- \`${one.name}\``)))
        described.delete(entry);
    for (const entry of entries) described.add(entry);
    const parts = [`## ${name}\n`, modules.length > 0 && `Also ${quoted(modules)}.\n`, own];
    return [...parts, above.length > 0 && `As above: ${quoted(above)}.\n`].filter(Boolean).join("\n");
  });
  return `# Options of the strategies

They stand below \`config\` of a topology, and are in camelCase in programs. Unknown ones are errors. [Discovery](../discovery.md) has examples.

${chapters.join("\n")}`;
}
