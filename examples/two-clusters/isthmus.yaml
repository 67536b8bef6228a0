# Links two clusters with different cookies and epmds. The demo sets the variables.
pool: {}
admin: { listen: { port: 0 } } # any free port
clusters:
  shop:
    node: to_billing@127.0.0.1
    cookie: ${SHOP_COOKIE}
    listen: { host: 127.0.0.1 }
    epmd: { port: "${SHOP_EPMD_PORT}" }
    discovery: { hosts: [shop@127.0.0.1] }
  billing:
    node: to_shop@127.0.0.1
    cookie: ${BILLING_COOKIE}
    listen: { host: 127.0.0.1 }
    epmd: { port: "${BILLING_EPMD_PORT}" }
    discovery: { hosts: [billing@127.0.0.1] }
# The shop can call this function and this server, and nothing else.
routes:
  - from: shop
    to: billing
    function: billing_api:charge/1
    nodes: "billing@*"
    ready: orders
    balance: least_busy
  - { from: shop, to: billing, name: orders, nodes: "billing@*" }
