# Made of examples/form/config.exs by isthmus convert.
# config.exs:20: &Shop.Dns.resolve/1 has no value here.
# Run it beside the BEAM with: isthmus form FILE. What is different: docs/form.md of isthmus.

# the BEAM node beside which this runs; an Elixir release has these variables
node:
  name: ${RELEASE_NODE}
  cookie: ${RELEASE_COOKIE}

# libcluster disconnects nodes that discovery no longer names (except with epmd, local-epmd, erlang-hosts and
# gossip). This does not, unless a topology has removal: immediately.
topologies:
  pods:
    strategy: kubernetes
    config:
      mode: ip
      kubernetes_ip_lookup_mode: pods
      kubernetes_node_basename: ${BASENAME:-shop}
      kubernetes_selector: app=${APP}
      polling_interval: 10000
  # Not converted: only the application has resolver: &Shop.Dns.resolve/1
  batch:
    strategy: dns-poll
    config:
      query: batch.internal
      node_basename: batch
