# Generated from examples/form/config.exs by isthmus convert.
# config.exs:20: &Shop.Dns.resolve/1 could not be evaluated.
# Run "isthmus form FILE" next to the BEAM node. See docs/guides/form-a-cluster.md for the differences from libcluster.

# The local BEAM node. An Elixir release sets these variables.
node:
  name: ${RELEASE_NODE}
  cookie: ${RELEASE_COOKIE}

# Most libcluster strategies disconnect a node that they no longer find (epmd, local-epmd, erlang-hosts and gossip
# do not). isthmus form stays connected to such a node, unless you add "removal: immediately" to the topology.
topologies:
  pods:
    strategy: kubernetes
    config:
      mode: ip
      kubernetes_ip_lookup_mode: pods
      kubernetes_node_basename: ${BASENAME:-shop}
      kubernetes_selector: app=${APP}
      polling_interval: 10000
  # Not converted: only the running application can compute resolver: &Shop.Dns.resolve/1
  batch:
    strategy: dns-poll
    config:
      query: batch.internal
      node_basename: batch
