# The same programs in containers. README.md says how to start them.
# Only the bridges have all cookies, and only they are in more than one network.
x-node: &node
  image: node:26
  volumes: [../..:/isthmus:ro]
  working_dir: /isthmus/examples/service
  init: true
  stop_grace_period: 20s
x-elixir: &elixir
  image: elixir:1.18
  volumes: [../..:/isthmus:ro]
  working_dir: /isthmus/examples/service
  stop_grace_period: 20s
x-bridge-variables: &bridge-variables
  SHOP_NODE: shop@shop.internal
  SHOP_COOKIE: ${SHOP_COOKIE:?see README.md}
  PRICING_NODE: pricing@pricing.internal
  PRICING_COOKIE: ${PRICING_COOKIE:?see README.md}
  WEB_COOKIE: ${WEB_COOKIE:?see README.md}
x-client-variables: &client-variables
  BRIDGES: to_shop_a@a.internal,to_shop_b@b.internal
  WEB_COOKIE: ${WEB_COOKIE:?see README.md}

services:
  shop:
    <<: *elixir
    command: sh -c "mix local.hex --force && exec elixir --name shop@shop.internal --cookie $SHOP_COOKIE shop.exs"
    networks: { shop: { aliases: [shop.internal] } }
  pricing:
    <<: *elixir
    command: elixir --name pricing@pricing.internal --cookie $PRICING_COOKIE pricing.exs
    networks: { pricing: { aliases: [pricing.internal] } }
  bridge_a:
    <<: *node
    command: node ../../packages/isthmus/bin/isthmus.js run isthmus.yaml
    environment: { <<: *bridge-variables, BRIDGE_ID: a, BRIDGE_HOST: a.internal }
    networks:
      shop: { aliases: [a.internal] }
      pricing: { aliases: [a.internal] }
      web: { aliases: [a.internal] }
  bridge_b:
    <<: *node
    command: node ../../packages/isthmus/bin/isthmus.js run isthmus.yaml
    environment: { <<: *bridge-variables, BRIDGE_ID: b, BRIDGE_HOST: b.internal }
    networks:
      shop: { aliases: [b.internal] }
      pricing: { aliases: [b.internal] }
      web: { aliases: [b.internal] }
  mailer:
    <<: *node
    command: node mailer.mjs
    environment: *client-variables
    networks: { web: {} }
  web:
    <<: *node
    command: node web.mjs
    environment: { <<: *client-variables, HOST: 0.0.0.0 }
    networks: { web: {} }
    ports: ["127.0.0.1:8080:8080"]

networks:
  shop: {}
  pricing: {}
  web: {}
