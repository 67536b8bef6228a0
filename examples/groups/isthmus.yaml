# Exports process groups between two clusters, and gives billing's nodes mirrors in the shop.
clusters:
  shop:
    node: bridge@127.0.0.1
    cookie: ${SHOP_COOKIE}
    listen: { host: 127.0.0.1 }
    epmd: { port: "${SHOP_EPMD_PORT:-4369}" }
    discovery: { hosts: [shop1@127.0.0.1] }

  billing:
    node: bridge@127.0.0.1
    cookie: ${BILLING_COOKIE}
    listen: { host: 127.0.0.1 }
    epmd: { port: "${BILLING_EPMD_PORT:-4370}" }
    discovery: { hosts: [billing1@127.0.0.1] }

groups:
  # pg:get_members({invoices, eu}) in the shop includes the members of billing
  - { from: shop, to: billing, groups: ["{invoices,*}"], operations: info }
  # a broadcast crosses once, and one process of the bridge forwards it to all members
  - { from: shop, to: billing, scope: news, groups: headlines, mode: fan_out, operations: info }
  - { from: billing, to: shop, scope: news, groups: headlines, mode: fan_out, operations: info }
  # broadcasts of Phoenix.PubSub, in both directions
  - { from: shop, to: billing, phoenix_pubsub: Demo.PubSub, topics: "news:*" }
  - { from: billing, to: shop, phoenix_pubsub: Demo.PubSub, topics: "news:*" }

# {orders, 'billing1_over_there@127.0.0.1'} in the shop reaches orders on billing1
mirrors:
  - { from: shop, to: billing, nodes: "billing*", as: "{name}_over_there@127.0.0.1" }

policy:
  # Group members can be reached by pid without a rule, but a registered name on a mirror needs one.
  - { action: allow, from: shop, to: billing, names: orders }

admin: { listen: { port: "${ADMIN_PORT:-4390}" } }
