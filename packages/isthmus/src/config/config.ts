import { createHash } from "node:crypto";
import { existsSync, statSync } from "node:fs";
import { dirname, resolve } from "node:path";
import {
  type BridgeLimits,
  type CheckedOptions,
  type ClusterOptions,
  checkOptions,
  type GroupOptions,
  type MirrorOptions,
  type PairOptions,
  type PolicyMode,
  type PolicyRule,
  type RouteOptions,
  type TracingOptions,
  type TrunkOptions,
} from "@isthmus/bridge";
import type { OptionPath } from "@isthmus/wire";
import type * as v from "valibot";
import type { LogOptions } from "../log.ts";
import { type AvailabilityConfig, readAvailability } from "./availability.ts";
import { type ReadCluster, readCluster } from "./cluster.ts";
import { readConfigFile } from "./named-file.ts";
import type { ConfigProblem } from "./problem.ts";
import { type ConfigReader, type OwnCertificate, type ReadConfigOptions, readConfig } from "./reader.ts";
import { groupOptions, mirrorOptions, routeOptions, ruleOptions } from "./routing.ts";
import { wholeSchema } from "./schema.ts";
import { camelCased, isRecord, withoutUndefined } from "./schema-types.ts";
import { readTracing } from "./tracing.ts";
import { readTrunk } from "./trunk.ts";

/** A checked configuration, ready to run. */
export interface BridgeConfig {
  /** Absolute path of the file. */
  readonly file: string;
  readonly clusters: Readonly<Record<string, ClusterOptions>>;
  /** The names of the strategies of clusters, by cluster and topology. */
  readonly strategies: ReadonlyMap<string, ReadonlyMap<string, string>>;
  readonly routes: readonly RouteOptions[];
  readonly mirrors: readonly MirrorOptions[];
  readonly groups: readonly GroupOptions[];
  readonly trunk: TrunkOptions | undefined;
  /** Addresses of other sites, without secrets. */
  readonly addresses: ReadonlyMap<string, readonly string[]>;
  readonly availability: AvailabilityConfig | undefined;
  /** Address of the admin server. */
  readonly admin:
    | {
        readonly host: string;
        readonly port: number;
        readonly hosts: readonly string[];
        /** The path of a Unix socket for the same, as an absolute path. */
        readonly socket: string | undefined;
      }
    | undefined;
  /** Clusters that trust each other fully. */
  readonly pairs: readonly PairOptions[];
  readonly policy: readonly PolicyRule[];
  readonly policyMode: PolicyMode;
  readonly limits: Partial<BridgeLimits>;
  readonly tracing?: TracingOptions | undefined;
  /** Whether a change of the file reloads it. */
  readonly watch: boolean;
  /** Absolute path of the state file. */
  readonly stateFile: string | undefined;
  readonly log: Pick<LogOptions, "level" | "format">;
  /** Valid settings that allow more than they seem to, or are probably a mistake. */
  readonly warnings: readonly ConfigProblem[];
  /** The certificates that the bridge shows to nodes, sites and NATS. */
  readonly certificates: readonly OwnCertificate[];
  /** SHA-256 of the text of the file, as hex. */
  readonly digest: string;
  /** The file and those that it names: certificates, cookies and secrets. Absolute paths. */
  readonly files: readonly string[];
  readonly shutdown: {
    /** Time for running calls at shutdown. */
    readonly drainSeconds: number;
  };
}

/** Options of {@link parseConfig}. */
export interface ParseConfigOptions extends ReadConfigOptions {
  /** Whether every user of the machine can read the file. @default false */
  readonly isPublic?: boolean;
  /** Whether a folder exists on the machine where the bridge runs. @default yes */
  readonly hasFolder?: (path: string) => boolean;
}

/**
 * Reads a configuration file.
 * @throws IsthmusError `CONFIG_UNREADABLE`; `CONFIG_INVALID` with every problem of the file
 */
export async function loadConfig(
  file: string,
  options: Pick<ReadConfigOptions, "env" | "withoutSecrets"> = {},
): Promise<BridgeConfig> {
  const text = readConfigFile(file);
  const isPublic = process.platform !== "win32" && (statSync(file).mode & 0o004) !== 0;
  const hasFolder = options.withoutSecrets === true ? undefined : existsSync;
  return parseConfig(text, { ...options, file, isPublic, ...withoutUndefined({ hasFolder }) });
}

/**
 * Parses the text of a configuration file. It reads the files that the text names, and starts nothing.
 * @throws IsthmusError `CONFIG_INVALID` with every problem of the file
 */
export async function parseConfig(text: string, options: ParseConfigOptions): Promise<BridgeConfig> {
  return readConfig(text, options, {
    schema: wholeSchema,
    misplaced: (raw) =>
      "topologies" in raw && !("clusters" in raw)
        ? `This is a file for \`isthmus form\`. To check it, run: isthmus form --dry-run ${options.file}`
        : undefined,
    read: async (reader, given) => {
      const config = await readBridge(reader, given, options);
      const { yaml } = reader;
      const secret = options.isPublic === true ? yaml.writtenSecret() : undefined;
      if (secret !== undefined)
        reader.warn(
          secret,
          `is written out in a file that every user can read. Run: chmod 600 ${options.file}`,
        );
      const folder = config.stateFile && dirname(config.stateFile);
      if (folder && options.hasFolder?.(folder) === false)
        reader.warn(
          ["state_file"],
          `is in a folder that does not exist, so nothing would be saved. Run: mkdir -p ${folder}`,
        );
      const warnings = yaml.warnings.sort((a, b) => a.line - b.line || a.column - b.column);
      const digest = createHash("sha256").update(text).digest("hex");
      return { ...config, warnings, digest };
    },
  });
}

type File = v.InferOutput<typeof wholeSchema>;

async function readBridge(
  reader: ConfigReader,
  file: File,
  { file: path, env = process.env }: ReadConfigOptions,
): Promise<Omit<BridgeConfig, "warnings" | "digest">> {
  const clusters = await readClusters(reader, file.clusters);
  const trunk = file.trunk && readTrunk(reader, file.trunk);
  const options = {
    clusters: Object.fromEntries(Array.from(clusters, ([id, one]) => [id, one.options])),
    routes: readList(reader, "routes", file.routes, routeOptions),
    mirrors: file.mirrors.map(mirrorOptions),
    groups: readList(reader, "groups", file.groups, groupOptions),
    pairs: file.pairs,
    policy: file.policy.map(ruleOptions),
    policyMode: file.policy_mode,
  };
  check(reader, { ...options, ...withoutUndefined({ trunk: trunk?.options, admin: file.admin }) });
  const { admin, log, shutdown, high_availability } = file;
  return {
    ...options,
    file: resolve(path),
    strategies: new Map(Array.from(clusters, ([id, { strategies }]) => [id, strategies])),
    limits: camelCased(file.limits ?? {}),
    tracing: file.tracing && readTracing(reader, file.tracing, env),
    trunk: trunk?.options,
    addresses: trunk?.addresses ?? new Map(),
    availability: high_availability && readAvailability(reader, high_availability),
    admin: admin && {
      ...admin.listen,
      hosts: admin.hosts ?? [],
      socket: admin.socket === undefined ? undefined : reader.path(admin.socket),
    },
    watch: file.watch_config,
    stateFile: file.state_file === undefined ? undefined : reader.path(file.state_file),
    certificates: reader.certificates,
    files: [resolve(path), ...reader.files],
    log,
    shutdown: { drainSeconds: shutdown.drain_seconds },
  };
}

async function readClusters(
  reader: ConfigReader,
  given: File["clusters"],
): Promise<ReadonlyMap<string, ReadCluster>> {
  const epmdPort = reader.epmdPort();
  const clusters = new Map<string, ReadCluster>();
  for (const [id, one] of Object.entries(given))
    clusters.set(id, await readCluster(reader, one, ["clusters", id], epmdPort));
  return clusters;
}

/** Short forms of keys, with the long ones. */
const SHORT = [
  ["node", "nodes"],
  ["phoenix_pubsub", "groups"],
  ["phoenix_pubsub", "scope"],
] as const;

/** Makes the options of each item. */
function readList<Item extends object, Options>(
  reader: ConfigReader,
  key: string,
  items: readonly Item[],
  optionsOf: (item: Item) => Options,
): Options[] {
  return items.map((item, i) => {
    for (const [short, long] of SHORT)
      if (short in item && long in item)
        reader.add([key, i, short], `and ${long} have the same meaning. Remove one of them.`, "key");
    return optionsOf(item);
  });
}

/** Reports what the bridge finds in its options, at their places in the file. */
function check(reader: ConfigReader, options: CheckedOptions): void {
  const given = reader.raw();
  for (const { path, message, severity } of checkOptions(options)) {
    const { place, value } = placeOf(path, given);
    const isNested = typeof value === "object" && typeof place.at(-1) === "string";
    if (severity === "warning") reader.warn(place, message);
    else reader.add(place, message, isNested ? "key" : "value");
  }
}

/** Options of the bridge that have other keys in the file. */
const PLACES: Readonly<Record<string, OptionPath>> = {
  hosts: ["discovery", "hosts"],
  embeddedEpmd: ["epmd", "embedded"],
  open: ["connect"],
};

/** The path and value in the file for a `path` in the options of the bridge. */
function placeOf(path: OptionPath, given: unknown): { place: OptionPath; value: unknown } {
  const place: (string | number)[] = [];
  let value = given;
  const enter = (key: string | number): void => {
    place.push(key);
    value =
      isRecord(value) || Array.isArray(value) ? (value as Record<string | number, unknown>)[key] : undefined;
  };
  for (const key of path) {
    if (typeof key === "number") {
      // a list of one may be written as text
      if (Array.isArray(value)) enter(key);
    } else if (isRecord(value) && Object.hasOwn(value, key)) enter(key);
    else if (key === "nodes" && isRecord(value) && "node" in value) enter("node");
    else
      for (const one of PLACES[key] ?? [key.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)])
        enter(one);
  }
  return { place, value };
}
