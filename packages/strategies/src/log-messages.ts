import type { LogFacts } from "@isthmus/wire/internal";

/** The messages that this package logs, each with its meaning. */
export const STRATEGIES_LOG = {
  "cannot connect": {
    meaning: "The connection to a discovered node failed. It will be retried.",
    advice: "Check the node name, the cookie, epmd and the firewall.",
  },
  "cannot list nodes": {
    meaning: "The BEAM node that makes the connections did not return its list of connected nodes.",
    advice: "Check that the BEAM node is running and is not overloaded.",
  },
  "cannot query kubernetes (unauthorized)": {
    meaning: "The API server does not accept the token.",
    advice: "Check the service account and its role.",
  },
  "cluster events listener failed": {
    meaning: "A listener that you passed to `onPublished` threw an error.",
    advice: "Fix the listener. The `err` field has the stack trace.",
  },
  "cluster events message ignored": {
    meaning: "A process sent an unknown request to `Cluster.Events`.",
  },
  "connection established": {
    meaning: "A discovered node is connected.",
  },
  "connection lost": {
    meaning: "A discovered node has disconnected. It will be dialed again.",
  },
  "consul variable ignored": {
    meaning:
      "The token, certificate or key file that `variable` names cannot be used, so requests to Consul are sent without that file's content.",
    advice: "Correct the file as `reason` says. If Consul does not need it, unset the variable.",
  },
  "deregistration failed": {
    meaning: "This node's entry could not be removed from Consul or etcd. It will expire after its TTL.",
  },
  "disconnect failed": {
    meaning: "A node could not be disconnected. The disconnect will be retried.",
  },
  "discovery complete again": {
    meaning: "All of a strategy's discovery sources are responding again.",
  },
  "discovery failed": {
    meaning: "A strategy could not get the list of nodes. The last known nodes are kept.",
    advice: "Check the service that the strategy queries.",
  },
  "discovery incomplete": {
    meaning:
      "Some of a strategy's discovery sources are not responding. The nodes that these sources last listed are kept.",
    advice: "Check the sources that the log entry names.",
  },
  "discovery works again": {
    meaning: "Discovery succeeded after an earlier failure.",
  },
  "droplet without address skipped": {
    meaning: "A droplet has no address in the chosen network.",
    advice: "Check the strategy's `network` option.",
  },
  "endpoint slices not readable": {
    meaning:
      "The API does not let this service account list EndpointSlices. The strategy falls back to Endpoints, which are deprecated.",
    advice:
      "Add the resource `endpointslices` in the API group `discovery.k8s.io` to the service account's Role.",
  },
  "endpoints truncated": {
    meaning:
      "Some pods are missing, because Kubernetes lists at most 1,000 addresses in an Endpoints object.",
    advice: "Set `ip_lookup_mode` to `endpoint_slices`.",
  },
  "event listener failed": {
    meaning: "One of your event listeners threw an error. The other listeners are still called.",
    advice: "Fix the listener. The `err` field has the stack trace.",
  },
  "goodbye not sent": {
    meaning: "This node could not announce its shutdown. Other nodes will notice when its heartbeats stop.",
  },
  "gossip clocks differ": {
    meaning:
      "An authentic heartbeat was ignored, because its time is more than `max_clock_skew` away from this host's clock. This is logged at most once a minute.",
    advice: "Synchronize the clocks of both hosts. If they agree, someone is replaying old heartbeats.",
  },
  "gossip packet dropped": {
    meaning:
      "A gossip packet was ignored, because it is not a valid heartbeat from a node with the same secret. The `kind` field gives the reason.",
    advice:
      "If the sender is one of your nodes, give it the same strategy and the same secret. Without a secret, `authenticated-gossip` needs the same cookie.",
  },
  "gossip rate limit exceeded": {
    meaning:
      "The address in `sender` sends far more packets than a node would. The extra packets are dropped.",
    advice: "Find out what runs at that address. It may be flooding the network on purpose.",
  },
  "heartbeat not sent": {
    meaning: "A heartbeat could not be sent, so other nodes may conclude that this node has stopped.",
    advice:
      "Check the network. The strategy `postgres` logs this only at the level debug, and reports a lost connection as `discovery failed`.",
  },
  "heartbeats sent again": {
    meaning: "Heartbeats are being sent again after an earlier failure.",
  },
  "host answers again": {
    meaning: "The host's epmd answers again.",
  },
  "host does not answer": {
    meaning: "The host's epmd does not answer. The nodes that it last listed are kept.",
    advice: "Check that the host is up and that epmd is running on it.",
  },
  "invalid node name skipped": {
    meaning: "A discovery source listed something that is not a valid node name.",
    advice: "Correct the entry in the discovery source.",
  },
  "invalid notification ignored": {
    meaning: "A database notification has an unknown format.",
    advice: "Check whether another application uses the same channel.",
  },
  "max_nodes reached": {
    meaning: "The number of known nodes has reached `max_nodes`. Further nodes are ignored.",
    advice: "Raise `max_nodes`, or set `secret` if the heartbeats come from nodes that are not yours.",
  },
  "metadata service failed": {
    meaning: "Rancher's metadata service does not answer.",
    advice: "Check that the container can reach the metadata service.",
  },
  "missing nodes kept": {
    meaning:
      "Some nodes are missing from a discovery result. They are kept for now, and will be removed if they stay missing.",
  },
  "no node has a matching name": {
    meaning:
      "None of the nodes on a host matches `node_basename`. The `nodes` field shows what the host's epmd lists.",
    advice: "Correct `node_basename`, or start the nodes with names that match it.",
  },
  "node discovered": {
    meaning: "A strategy has found a new node.",
  },
  "node limit reached": {
    meaning:
      "More nodes have announced themselves than the `postgres` strategy can track. Further nodes are ignored.",
    advice: "Check whether another application sends notifications on the same channel.",
  },
  "node not in allowed_nodes": {
    meaning: "A heartbeat was ignored, because its node name does not match `allowed_nodes`.",
    advice: "Add the node to `allowed_nodes` if it belongs to the cluster.",
  },
  "pods without host name skipped": {
    meaning: "Some pods have no host name, which `mode: hostname` needs.",
    advice: "Set `hostname` and `subdomain` in the pod spec, or use another `mode`.",
  },
  "selector matches nothing": {
    meaning: "No Kubernetes object matches the label selector, so there is no node to connect to.",
    advice: "Compare `selector` and `namespace` with the labels of your service.",
  },
  "silent node disconnected": {
    meaning: "A node was disconnected because discovery no longer lists it and it did not respond.",
  },
  "silent nodes removed": {
    meaning: "Some nodes were removed from the list because their heartbeats stopped.",
  },
  "source has no node": {
    meaning:
      "A discovery source found no instance with a usable address. The `wanted` field shows the query.",
    advice:
      "Check the names in the options and the health checks. With Consul, also check the token's permissions.",
  },
  "strategy stop failed": {
    meaning: "A strategy threw an error when it was stopped.",
    advice: "If it is a built-in strategy, report a bug and include the `err` field.",
  },
  "subscriber limit reached": {
    meaning: "Too many processes subscribe to cluster events.",
    advice: "Look for a process that subscribes in a loop, or raise the limit.",
  },
  "service not found": {
    meaning: "One of the ECS services does not exist. The tasks of the other services are still found.",
    advice: "Create the service, or correct its name in the strategy's `service` option.",
  },
  "tasks without awsvpc skipped": {
    meaning: "ECS tasks with the network mode `bridge` or `host` have no address of their own.",
    advice: "Run the tasks in the `awsvpc` network mode, or use the `cloud-map` or `ec2` strategy.",
  },
  "watch forbidden": {
    meaning: "The service account is not allowed to watch for changes, so the strategy polls instead.",
    advice: "Add the verb `watch` to the service account's Role.",
  },
  "watch interrupted": {
    meaning: "The watch connection to the Kubernetes API server was lost. It will be reopened.",
  },
} satisfies LogFacts;
