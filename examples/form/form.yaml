node:
  name: ${RELEASE_NODE}
  cookie: ${RELEASE_COOKIE}
topologies:
  machine:
    strategy: epmd
    # Both nodes can use this file, because each skips its own name.
    config: { hosts: [one@127.0.0.1, two@127.0.0.1] }
