# INSTANCE comes from isthmus@.service. On another machine, use that machine's address in the node names.
pool: {}
clusters:
  shop:
    node: "to_billing_${INSTANCE}@10.0.0.5"
    epmd: { register: false }
    cookie: { file: shop.cookie }
    discovery: { hosts: [shop1@10.0.0.11] }
  billing:
    node: "to_shop_${INSTANCE}@10.0.0.5"
    epmd: { register: false }
    cookie: { file: billing.cookie }
    discovery: { hosts: [billing1@10.1.0.11] }
routes:
  - { from: shop, to: billing, name: MyApp.Orders, node: billing1@10.1.0.11 }
admin: { listen: { port: "${INSTANCE}" } }
state_file: "/var/lib/isthmus-${INSTANCE}/state.json"
watch_config: true
