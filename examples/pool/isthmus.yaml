# All bridges use this file. BRIDGE gives each one its own node names.
pool: {}
clusters:
  shop:
    node: "to_billing_${BRIDGE}@127.0.0.1"
    cookie: ${SHOP_COOKIE}
    listen: { host: 127.0.0.1 }
    epmd: { port: "${ERL_EPMD_PORT:-4369}" }
    discovery: { hosts: [shop1@127.0.0.1] }
  billing:
    node: "to_shop_${BRIDGE}@127.0.0.1"
    cookie: ${BILLING_COOKIE}
    listen: { host: 127.0.0.1 }
    epmd: { port: "${ERL_EPMD_PORT:-4369}" }
    discovery: { hosts: [billing1@127.0.0.1] }
routes:
  - { from: shop, to: billing, name: orders, node: billing1@127.0.0.1 }
