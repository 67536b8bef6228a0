node: { name: "${NAME}", cookie: "${RELX_COOKIE}" } # the start script exports NAME
topologies:
  peers:
    strategy: dns-poll
    config: { query: "${PEER_HOSTS}" }
