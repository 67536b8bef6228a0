# One file for the bridges of three regions. Only the variables differ.
clusters:
  # A bridge reads `node`, `cookie` and the other keys only for the cluster of its own site.
  eu: &region
    site: eu
    node: bridge@127.0.0.1
    cookie: ${COOKIE}
    listen: { host: 127.0.0.1 }
    epmd: { port: "${EPMD_PORT:-4369}" }
    discovery: { hosts: ["${APP_NODE:-shop@127.0.0.1}"] }
  us: { <<: *region, site: us }
  ap: { <<: *region, site: ap }

# Each bridge ignores the entries between the two other regions.
groups:
  - &shop
    from: eu
    to: us
    phoenix_pubsub: Shop.PubSub
    # Without the session topics, a user who logs out would stay connected in the other regions.
    topics: ["orders:*", "users_sessions:*"]
    dispatchers: [Phoenix.PubSub, Phoenix.Channel.Server]
    except_topics: ["orders:draft:*"]
  - { <<: *shop, from: us, to: eu }
  - { <<: *shop, from: eu, to: ap }
  - { <<: *shop, from: ap, to: eu }
  - { <<: *shop, from: us, to: ap }
  - { <<: *shop, from: ap, to: us }

trunk:
  site: ${REGION:-eu}
  # Use ws:// only in your own network. For wss://, add tls: { certificate: ..., key: ... }.
  listen: { host: 127.0.0.1, port: "${TRUNK_PORT:-8442}" }
  # Of two sites, the one whose name sorts first dials the other.
  # Each pair has its own secret: us.secret in eu is the same as eu.secret in us. A region needs no file for itself.
  sites:
    ap: { connect: "${AP_URL:-ws://127.0.0.1:8441/trunk}", secret: { file: "${SECRETS:-.}/ap.secret" } }
    eu: { connect: "${EU_URL:-ws://127.0.0.1:8442/trunk}", secret: { file: "${SECRETS:-.}/eu.secret" } }
    us: { connect: "${US_URL:-ws://127.0.0.1:8443/trunk}", secret: { file: "${SECRETS:-.}/us.secret" } }

admin: { listen: { port: "${ADMIN_PORT:-4390}" } }
