# Both bridges run this file, each with its own BRIDGE_ID.
pool: {}
admin:
  listen:
    port: ${ADMIN_PORT:-4390}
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
routes:
  - from: web
    to: shop
    function: Shop.Api.place_order/1
    nodes: "shop@*"
    ready: Shop.Ready
    balance: least_busy
    rate: { per_second: 100 }
  # After a gap, all browsers reload at once. With a rate of their own, they cannot crowd out new orders.
  - from: web
    to: shop
    function: Shop.Api.list_orders/1
    nodes: "shop@*"
    ready: Shop.Ready
    balance: least_busy
    rate: { per_second: 100 }
groups:
  - { from: shop, to: web, phoenix_pubsub: Shop.PubSub, topics: ["orders:*"] }
  - { from: shop, to: web, scope: isthmus_workers, groups: Shop.Mailer }
