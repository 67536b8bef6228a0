pool: {} # callers find the bridges through isthmus_pool
admin: { listen: { port: "${INSTANCE:-4390}" } } # for isthmus status, health checks and metrics
shutdown: { drain_seconds: 15 } # a stopping bridge waits this long for calls in flight
clusters:
  shop:
    cookie: { file: shop.cookie }
    discovery:
      strategy: dns-poll
      config: { query: "${SHOP_HOSTS}", node_basename: shop }
  billing:
    cookie: { file: billing.cookie }
    discovery:
      strategy: dns-poll
      config: { query: "${BILLING_HOSTS}", node_basename: billing }
routes:
  - from: shop
    to: billing
    function:
      - billing_api:charge/1
      - billing_api:limit/0
    nodes: "billing@*"
    ready: billing_ready
    balance: least_busy
