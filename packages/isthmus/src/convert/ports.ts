/** A strategy for libcluster whose options or defaults are not quite those of its counterpart. */
export interface Port {
  readonly strategy: string;
  /** What it does when the options say nothing. */
  readonly defaults?: Readonly<Record<string, unknown>>;
  /** Its options that have another name here. */
  readonly names?: Readonly<Record<string, string>>;
  /** What the user should know, unless the option `unless` is given. */
  readonly note?: string;
  readonly unless?: string;
}

const ECS: Port = {
  strategy: "ecs",
  defaults: { app_prefix: "app" },
  names: { cluster_name: "cluster" },
  note: "A service is named exactly here, or with *; not by a part of its name or a regular expression.",
};

const POSTGRES: Port = {
  strategy: "postgres",
  note: "Nodes that still have libcluster_postgres use their cookie as the channel: set channel_name on both sides.",
  unless: "channel_name",
};

/** By the name of the module. */
export const PORTS: ReadonlyMap<string, Port> = new Map([
  ["Cluster.EcsStrategy", ECS],
  ["ClusterEcs.Strategy", ECS],
  ["ClusterECS.Strategy.ServiceName", ECS],
  ["ClusterDigitalOcean.TagStrategy", { strategy: "digitalocean" }],
  // its nodes are named after their instances, before and after the @
  ["ClusterGCE.Strategy.Labels", { strategy: "gce", defaults: { node_basename: "*", host: "hostname" } }],
  [
    "LibclusterEtcd.Strategy",
    {
      strategy: "etcd",
      note: "This uses version 3 of etcd's API, and sees no keys of version 2: nodes that still have libcluster are not found.",
    },
  ],
  ["LibclusterPostgres.Strategy", POSTGRES],
  ["Cluster.Strategy.Postgres", POSTGRES],
]);
