boundary: strict # only what this file lists enters a cluster
pool: {} # callers find the bridge through Isthmus.Pool
admin: {} # for isthmus status, health checks and metrics
clusters:
  shop:
    node: to_billing@127.0.0.1 # the bridge's own node name in the shop
    cookie: ${SHOP_COOKIE}
    discovery: { hosts: [shop@127.0.0.1] } # the nodes that the bridge connects to
  billing:
    node: to_shop@127.0.0.1
    cookie: ${BILLING_COOKIE}
    discovery: { hosts: [billing@127.0.0.1] }
routes:
  - from: shop
    to: billing
    function: Billing.Api.charge/1
    structs: [Shop.Order]
    nodes: "billing@*"
    ready: Billing.Ready
    balance: least_busy
