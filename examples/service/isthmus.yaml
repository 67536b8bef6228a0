# Both bridges run this file, each with its own BRIDGE_ID.
pool: {}
admin:
  listen:
    port: ${ADMIN_PORT:-4390}
shutdown:
  drain_seconds: ${DRAIN_SECONDS:-10} # as long as a request may take
clusters:
  web:
    node: to_shop_${BRIDGE_ID:-a}@${BRIDGE_HOST:-127.0.0.1}
    cookie: ${WEB_COOKIE}
    clients: true
    untrusted: true # the web server faces the internet
  shop:
    node: to_web_${BRIDGE_ID:-a}@${BRIDGE_HOST:-127.0.0.1}
    cookie: ${SHOP_COOKIE}
    discovery: { hosts: ["${SHOP_NODE:-shop@127.0.0.1}"] }
  pricing:
    node: from_shop_${BRIDGE_ID:-a}@${BRIDGE_HOST:-127.0.0.1}
    cookie: ${PRICING_COOKIE}
    discovery: { hosts: ["${PRICING_NODE:-pricing@127.0.0.1}"] }
routes:
  - from: web
    to: shop
    function: [Shop.Api.place_order/1, Shop.Api.quote/1]
    nodes: "shop*"
    ready: Shop.Ready
    balance: least_busy
    context: [request_id]
    rate: { per_second: 100 }
  # After a gap or a deployment, all browsers come back at once. On a route of their own, they cannot crowd
  # out new orders.
  - from: web
    to: shop
    function: [Shop.Api.list_orders/1, Shop.Api.price_history/3, Shop.Api.watch_price/1]
    nodes: "shop*"
    ready: Shop.Ready
    balance: least_busy
    context: [request_id]
    rate: { per_second: 200, burst: 2000 }
    max_running: 2000 # each open stream counts
  - from: shop
    to: pricing
    function: [Pricing.Api.quote/1, Pricing.Api.history/3, Pricing.Api.watch/1]
    nodes: "pricing*"
    ready: Pricing.Ready
    balance: least_busy
    context: [request_id]
groups:
  - { from: shop, to: web, phoenix_pubsub: Shop.PubSub, topics: ["orders:*"] }
  - { from: shop, to: web, scope: isthmus_workers, groups: Shop.Mailer }
