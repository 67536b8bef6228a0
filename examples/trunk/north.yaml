# Site north has the shop, and connects to site south, which has billing.
clusters:
  shop:
    node: bridge@127.0.0.1
    cookie: ${SHOP_COOKIE}
    listen: { host: 127.0.0.1 }
    epmd: { port: "${SHOP_EPMD_PORT:-4369}" }
    discovery: { hosts: [shop1@127.0.0.1] }

  # the cluster of the other site
  billing: { site: south }

routes:
  # This route has no `node`, because the south bridge chooses the node.
  - { from: shop, to: billing, name: orders }
  - { from: billing, to: shop, name: orders, node: shop1@127.0.0.1 }

trunk:
  site: north
  sites:
    south:
      connect: ${SOUTH:-ws://127.0.0.1:8443/trunk}
      secret: ${TRUNK_SECRET}
      limits: { grace_ms: 5000 }

admin: { listen: { port: "${ADMIN_PORT:-4390}" } }
