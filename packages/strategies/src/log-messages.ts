import type { LogFacts } from "@isthmus/wire/internal";

/** The messages that this package logs, each with its meaning. */
export const STRATEGIES_LOG = {
  "cannot connect": {
    meaning: "A discovered node cannot be connected. The attempt is repeated.",
    cure: "Check name, cookie, epmd and firewall.",
  },
  "cannot list nodes": {
    meaning: "The local node does not say which nodes it is connected to.",
    cure: "Check that it runs and is not overloaded.",
  },
  "cannot query kubernetes (unauthorized)": {
    meaning: "The API server does not accept the token.",
    cure: "Check the service account and its role.",
  },
  "cluster events listener failed": {
    meaning: "Your listener of `serveClusterEvents` threw an error.",
    cure: "Fix the listener; `err` has the stack.",
  },
  "cluster events message ignored": {
    meaning: "A process sent an unknown request to `Cluster.Events`.",
  },
  "connection established": {
    meaning: "A discovered node is connected.",
  },
  "connection lost": {
    meaning: "A discovered node is lost. It is dialled again.",
  },
  "deregistration failed": {
    meaning: "The entry of this node is still in Consul or etcd, which removes it after its time to live.",
  },
  "disconnect failed": {
    meaning: "A node that should be disconnected still is connected. The attempt is repeated.",
  },
  "discovery complete again": {
    meaning: "All sources of a strategy answer again.",
  },
  "discovery failed": {
    meaning: "A strategy got no answer. The last known nodes are kept.",
    cure: "Check the service that it asks.",
  },
  "discovery incomplete": {
    meaning: "Some sources of a strategy do not answer. Their last known nodes are kept.",
    cure: "Check the sources in the fields.",
  },
  "discovery works again": {
    meaning: "Discovery answers again.",
  },
  "droplet without address skipped": {
    meaning: "A droplet has no address of the wanted kind.",
    cure: "Check `network` of the strategy.",
  },
  "endpoint slices not readable": {
    meaning:
      "The API does not let this service account list EndpointSlices. Endpoints are used, which Kubernetes will remove.",
    cure: "Add `endpointslices` of the group `discovery.k8s.io` to its role.",
  },
  "endpoints truncated": {
    meaning: "Kubernetes lists only 1,000 addresses in an Endpoints object.",
    cure: "Set `ip_lookup_mode` to `endpoint_slices`.",
  },
  "event listener failed": {
    meaning: "A listener of your program threw an error. Other listeners are called.",
    cure: "Correct the listener; the error has its stack.",
  },
  "goodbye not sent": {
    meaning: "Other nodes do not know yet that this one stops. They notice the missing heartbeats.",
  },
  "gossip packet dropped": {
    meaning: "A packet is not from a node with the same secret; `kind` says how it looks.",
    cure: "Compare the secrets, or ignore strangers.",
  },
  "gossip rate limit exceeded": {
    meaning: "`sender` sends more packets than any node does. The rest is dropped.",
    cure: "Look at `sender`: it may flood the network on purpose.",
  },
  "gossip without secret or allowed_nodes": {
    meaning: "Everyone on the network can name nodes to connect to.",
    cure: "Give a secret, or `allowed_nodes`.",
  },
  "heartbeat not sent": {
    meaning: "Other nodes may take this one for stopped.",
    cure: "Check the network, or the database.",
  },
  "heartbeats sent again": {
    meaning: "Heartbeats reach the network or the database again.",
  },
  "host answers again": {
    meaning: "epmd of this host answers again.",
  },
  "host does not answer": {
    meaning: "epmd of this host does not answer. Its last known nodes are kept.",
    cure: "Check that the host is up and epmd runs.",
  },
  "invalid node name skipped": {
    meaning: "A source has a name that no node can have.",
    cure: "Correct it at the source.",
  },
  "invalid notification ignored": {
    meaning: "A notification of the database has an unknown form.",
    cure: "Check who else uses the channel.",
  },
  "max_nodes reached": {
    meaning: "As many nodes are known as `max_nodes` allows. Others are ignored.",
    cure: "Raise `max_nodes`, or set a secret if these nodes are not yours.",
  },
  "metadata service failed": {
    meaning: "Rancher's metadata service does not answer.",
    cure: "Check that the container can reach it.",
  },
  "missing nodes kept": {
    meaning: "Nodes are missing in an answer. They are removed when the next answers confirm it.",
  },
  "no node has a matching name": {
    meaning: "A host answers, and epmd there lists only the nodes in `nodes`. None matches the basename.",
    cure: "Correct the basename, or start the nodes with such a name.",
  },
  "node discovered": {
    meaning: "A strategy has found a new node.",
  },
  "node limit reached": {
    meaning: "A source names more nodes than the limit. The others are ignored.",
    cure: "Look for a wrong query, or raise the limit.",
  },
  "node not in allowed_nodes": {
    meaning: "A heartbeat names a node that `allowed_nodes` does not match. It is ignored.",
    cure: "Add the node if it belongs to the cluster.",
  },
  "pods without host name skipped": {
    meaning: "Pods have no host name, which this naming needs.",
    cure: "Set `hostname` and `subdomain` of the pods, or use another `mode`.",
  },
  "selector matches nothing": {
    meaning: "The API has no object with these labels, so there is no node to connect to.",
    cure: "Compare `selector` and `namespace` with the labels of your service.",
  },
  "silent node disconnected": {
    meaning: "Discovery does not name this node any more, and it did not answer.",
  },
  "silent nodes removed": {
    meaning: "Nodes have sent no heartbeat for too long.",
  },
  "source has no node": {
    meaning:
      "A source lists nothing for `wanted`, or only `instances` without an address of the wanted kind.",
    cure: "Check the names in the options, health checks, and the rights of a token for Consul.",
  },
  "strategy stop failed": {
    meaning: "A strategy threw an error when it was stopped.",
    cure: "Report it with the error.",
  },
  "subscriber limit reached": {
    meaning: "Too many processes subscribe to cluster events.",
    cure: "Look for a process that subscribes in a loop, or raise the limit.",
  },
  "tasks without awsvpc skipped": {
    meaning: "Tasks of ECS with the network mode `bridge` or `host` have no address of their own.",
    cure: "Use the mode `awsvpc`, or the strategy `cloud-map` or `ec2`.",
  },
  "watch forbidden": {
    meaning: "The service account may not watch. The strategy polls instead.",
    cure: "Allow the verb `watch` in its role.",
  },
  "watch interrupted": {
    meaning: "The connection to the API server was lost. It is opened again.",
  },
} satisfies LogFacts;
