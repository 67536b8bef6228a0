# Site south has billing, and accepts the connection from site north.
# Both files list both routes, because a signal crosses only if both sites allow it.
clusters:
  billing:
    node: bridge@127.0.0.1
    cookie: ${BILLING_COOKIE}
    listen: { host: 127.0.0.1 }
    epmd: { port: "${BILLING_EPMD_PORT:-4370}" }
    discovery: { hosts: [billing1@127.0.0.1] }

  shop: { site: north }

routes:
  - { from: shop, to: billing, name: orders, node: billing1@127.0.0.1 }
  - { from: billing, to: shop, name: orders }

trunk:
  site: south
  # use ws:// only in your own network; for wss:// add tls: { certificate: ..., key: ... }
  listen: { host: 127.0.0.1, port: "${TRUNK_PORT:-8443}" }
  sites:
    north:
      secret: ${TRUNK_SECRET}

admin: { listen: { port: "${ADMIN_PORT:-4391}" } }
