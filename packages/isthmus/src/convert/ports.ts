/** A strategy's options, as they are written in YAML. */
export type Options = Record<string, unknown>;

/** The default multicast address in skycluster, and in libcluster before version 3.3. */
const OLD_GROUP = "230.1.1.251";

/** The strategy that replaces one of libcluster's. */
export interface Ported {
  readonly strategy: string;
  readonly options: Options;
  /** What differs from libcluster. */
  readonly comments: string[];
  /** The topology's `removal`, if an option asks for one. */
  readonly removal?: string;
}

/**
 * Picks the Isthmus strategy that replaces a libcluster strategy, and adjusts the options to keep the same
 * behaviour.
 * @param old whether the project's libcluster is older than 3.3
 */
export function port(module: string, options: Options, old?: boolean): Ported {
  switch (module) {
    case "Cluster.Strategy.Epmd":
      if (String(options["hosts"] ?? "") !== "") break;
      return as(
        "epmd",
        { ...options, hosts: [] },
        "The strategy has no hosts, so libcluster connected no nodes. List the nodes under hosts.",
      );
    case "Cluster.Strategy.Gossip": {
      const hasLimit = "max_new_node_names" in options;
      const ported = gossip("gossip", options, hasLimit ? false : old);
      if (!("secret" in options))
        ported.comments.push(
          'A line is missing: without a secret, anyone on the network can make the node dial them. Add allowed_nodes: "NAME@10.0.0.*" to config, or accept_warnings: open_gossip to this topology.',
        );
      if (hasLimit)
        ported.comments.push(
          "libcluster did not count a name that was already an atom on the node. isthmus form counts it against max_new_node_names, unless the node is connected to it. Only a restart of isthmus form resets the count.",
        );
      return ported;
    }
    case "Cluster.Strategy.AuthenticatedGossip": {
      const ported = gossip("authenticated-gossip", options, false);
      if (!("secret" in options))
        ported.comments.push(
          "The key comes from node.cookie. Unlike libcluster, isthmus form does not notice if you change the cookie on the running node.",
        );
      return ported;
    }
    case "Cluster.Strategy.DNSPoll": {
      const { prune, ...others } = options;
      if (prune === undefined) break;
      // Without `removal`, isthmus form keeps the nodes that DNS no longer lists.
      if (prune === false) return as(module, others);
      if (prune !== true)
        return as(
          module,
          others,
          'Not converted: prune is known only at run time. This topology behaves like prune: false. For prune: true, add "removal: immediately".',
        );
      const comment =
        'prune: true has become "removal: immediately". Unlike with libcluster, a running node stays connected if disconnecting it would split the cluster.';
      return { ...as(module, others, comment), removal: "immediately" };
    }
    case "Cluster.Strategy.Kubernetes": {
      const { kubernetes_trusted_peer_cert_file: peers, ...others } = options;
      if (peers === undefined) break;
      return as(
        module,
        { ...others, ca_file: peers },
        "kubernetes_trusted_peer_cert_file has become ca_file. libcluster trusted only the certificates in that file. If one of them is a CA's certificate, isthmus form also trusts the certificates that it has signed.",
      );
    }
    // By default, dns_cluster queries only A and AAAA records, whereas our strategy also queries SRV records.
    case "DNSCluster":
      if ("resource_types" in options || "dns_rr_types" in options) break;
      return as(module, { ...options, resource_types: ["a", "aaaa"] });
    case "ClusterEC2.Strategy.Tags": {
      const { show_debug: _, ...all } = options;
      const { ip_to_nodename: naming, ...others } = all;
      if (naming === undefined) return as("ec2", all);
      if (naming === "ip_name" && all["ip_type"] !== "public")
        return as("ec2", { ...others, ip_type: naming });
      const comment =
        'Node names look like app@10.0.0.1 by default. For names like app@ip-10-0-0-1, set "ip_type: ip_name". For other names, use the custom strategy.';
      return as("ec2", all, comment);
    }
    // This library connects to every node that epmd lists on the host that is named after the instance ID.
    case "Cluster.Strategy.EC2Tag": {
      const { check_interval, ...others } = options;
      const interval = check_interval === undefined ? {} : { polling_interval: check_interval };
      const comment =
        "host_name_fn" in options
          ? "Your host_name_fn chose the hosts in node names. Set ip_type to match it, or use the custom strategy."
          : "As in the library, each instance ID must resolve as a host name, and every node on that host is connected.";
      return as("ec2", { node_basename: "*", ip_type: "instance_id", ...interval, ...others }, comment);
    }
    case "Cluster.Strategy.Droplet": {
      const { tcp } = Object(options["health_check"]) as Options;
      const ported = as("digitalocean", tcp === undefined ? options : { ...options, health_check: tcp });
      if (!("polling_interval" in options))
        ported.comments.push(
          "The library polled every 5 seconds. isthmus form polls once a minute, to stay within DigitalOcean's rate limit.",
        );
      return ported;
    }
    case "Cluster.EcsStrategy":
    case "ClusterEcs.Strategy":
    case "ClusterECS.Strategy.ServiceName": {
      const { cluster_name, ...others } = options;
      const comment =
        "Service names must match exactly or use * as a wildcard. Partial names and regular expressions are not supported.";
      return as(
        "ecs",
        { app_prefix: "app", ...(cluster_name ? { cluster: cluster_name } : {}), ...others },
        comment,
      );
    }
    case "ClusterDigitalOcean.TagStrategy":
      return as("digitalocean", options);
    // This libcluster strategy uses the instance's name both before and after the @ of the node name.
    case "ClusterGCE.Strategy.Labels":
      return as("gce", { node_basename: "*", host: "hostname", ...options });
    case "LibclusterEtcd.Strategy":
      return as(
        "etcd",
        options,
        "Nodes that still run libcluster register through version 2 of etcd's API, so isthmus form will not find them.",
      );
    case "LibclusterPostgres.Strategy":
    case "Cluster.Strategy.Postgres": {
      const { ssl_opts, ...others } = options;
      if (others["password"] === "") delete others["password"];
      const ported = as("postgres", others);
      if (others["ssl"] === true || typeof others["ssl"] === "object") {
        const verify = !JSON.stringify([others["ssl"], ssl_opts]).includes('"verify_none"');
        others["ssl"] = verify || { rejectUnauthorized: false };
        if (verify)
          ported.comments.push(
            "If the database uses a private CA, set NODE_EXTRA_CA_CERTS to the CA's certificate file.",
          );
      }
      if (!("channel_name" in options))
        ported.comments.push(
          "libcluster_postgres uses the cookie as its default channel name. Set the same channel_name here and in the application.",
        );
      return ported;
    }
    case "Cluster.Strategy.Tailscale": {
      const { tailnet, authkey, appname } = options;
      if (tailnet === undefined) break;
      const url = `https://api.tailscale.com/api/v2/tailnet/${tailnet}/devices`;
      const headers = { authorization: `Bearer ${authkey}` };
      const custom = {
        url,
        headers,
        path: "devices.*.addresses.0",
        node_basename: appname,
        polling_interval: 30_000,
      };
      return as(
        "custom",
        custom,
        "This topology does not filter by hostname. It tries to connect to a node on every device in the tailnet.",
      );
    }
  }
  return as(module, options);
}

function gossip(strategy: string, options: Options, old: boolean | undefined): Ported {
  const { broadcast_only, ...others } = options;
  if (broadcast_only === true && /^2[23]\d\./.test(String(options["multicast_addr"])))
    return as(
      strategy,
      others,
      "broadcast_only is left out. libcluster only sent to this multicast group, but isthmus form also joins the group.",
    );
  if (old === false || broadcast_only || "multicast_addr" in options) return as(strategy, options);
  if (old) return as(strategy, { ...options, multicast_addr: OLD_GROUP });
  return as(strategy, options, `If your libcluster is older than 3.3, set multicast_addr: ${OLD_GROUP}`);
}

function as(strategy: string, options: Options, ...comments: string[]): Ported {
  return { strategy, options, comments };
}
