# Elixir and the HTTP service in two containers. Run `npm start` in the project first, then `docker compose up` here.
services:
  shop:
    image: elixir:1.18
    hostname: shop
    volumes: [../..:/isthmus:ro]
    command: sh -c "mix local.hex --force && elixir --name shop@shop.internal --cookie biscuit /isthmus/examples/service/shop.exs"
    networks: { default: { aliases: [shop.internal] } }
  web:
    image: node:22
    depends_on: [shop]
    volumes: [../..:/isthmus:ro]
    working_dir: /isthmus/examples/service
    init: true
    command: node web.mjs
    environment: { SHOP_NODE: shop@shop.internal, SHOP_COOKIE: biscuit, HOST: 0.0.0.0 }
    ports: ["127.0.0.1:8080:8080"]
