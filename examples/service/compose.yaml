# The same programs in containers. Run `npm run build` in the project first, then `docker compose up` here.
x-node: &node
  image: node:22
  volumes: [../..:/isthmus:ro]
  working_dir: /isthmus/examples/service
  init: true
x-bridge-variables: &bridge-variables
  SHOP_NODE: shop@shop.internal
  SHOP_COOKIE: example-cookie-of-the-shop
  WEB_COOKIE: example-cookie-of-the-web
x-client-variables: &client-variables
  BRIDGES: to_shop_a@a.internal,to_shop_b@b.internal
  WEB_COOKIE: example-cookie-of-the-web

services:
  shop:
    image: elixir:1.18
    volumes: [../..:/isthmus:ro]
    working_dir: /isthmus/examples/service
    command: sh -c "mix local.hex --force && elixir --name shop@shop.internal --cookie example-cookie-of-the-shop shop.exs"
    networks: { default: { aliases: [shop.internal] } }
  bridge_a:
    <<: *node
    command: node ../../packages/isthmus/bin/isthmus.js run isthmus.yaml
    environment: { <<: *bridge-variables, BRIDGE_ID: a, BRIDGE_HOST: a.internal }
    networks: { default: { aliases: [a.internal] } }
  bridge_b:
    <<: *node
    command: node ../../packages/isthmus/bin/isthmus.js run isthmus.yaml
    environment: { <<: *bridge-variables, BRIDGE_ID: b, BRIDGE_HOST: b.internal }
    networks: { default: { aliases: [b.internal] } }
  mailer:
    <<: *node
    command: node mailer.mjs
    environment: *client-variables
  web:
    <<: *node
    command: node web.mjs
    environment: { <<: *client-variables, HOST: 0.0.0.0 }
    ports: ["127.0.0.1:8080:8080"]
