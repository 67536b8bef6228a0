# Links two clusters with different cookies and epmds. The demo sets the variables.
clusters:
  shop:
    node: bridge@127.0.0.1
    cookie: ${SHOP_COOKIE}
    listen: { host: 127.0.0.1 }
    epmd: { port: "${SHOP_EPMD_PORT}" }
    discovery: { strategy: epmd, hosts: [shop1@127.0.0.1] }

  billing:
    node: bridge@127.0.0.1
    cookie: ${BILLING_COOKIE}
    listen: { host: 127.0.0.1 }
    epmd: { port: "${BILLING_EPMD_PORT}" }
    discovery: { strategy: epmd, hosts: [billing1@127.0.0.1] }

# Nothing crosses without a route. With this route, the shop can reach the process `orders` on billing1:
#   gen_server:call({orders, 'bridge@127.0.0.1'}, Request)
# Replies, pids, monitors and links work too.
routes:
  - { from: shop, to: billing, name: orders, node: billing1@127.0.0.1 }
