# All bridges use this file. isthmus@.service sets INSTANCE and HOSTNAME, which make their node names unique.
boundary: strict
pool: {}
admin: { listen: { port: "${INSTANCE}" } }
clusters:
  shop:
    # The bridge opens every connection, so it needs no open port, and this host does not have to resolve.
    node: "to_billing_${INSTANCE}@${HOSTNAME}.internal"
    listen: { host: 127.0.0.1 }
    epmd: { register: false }
    cookie: { file: shop.cookie }
    discovery: { hosts: [shop@10.0.0.11, shop@10.0.0.12] }
  billing:
    node: "to_shop_${INSTANCE}@${HOSTNAME}.internal"
    listen: { host: 127.0.0.1 }
    epmd: { register: false }
    cookie: { file: billing.cookie }
    discovery: { hosts: [billing@10.0.0.13, billing@10.0.0.14] }
routes:
  - from: shop
    to: billing
    function: Billing.Api.charge/1
    structs: [Shop.Order]
    nodes: "billing@*"
    ready: Billing.Ready
    balance: least_busy
