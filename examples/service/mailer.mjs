// A worker that Elixir calls: Isthmus.Worker.call(Shop.Mailer, {:confirm, order}). Start as many replicas as you like.
import { atom, connect } from "@isthmus/client";
import { localEpmd } from "@isthmus/strategies/local-epmd";

// A node sees only the workers that have dialed it, so discover all of the shop's nodes as they come and go.
const nodes = localEpmd({ names: "shop*", host: "127.0.0.1", pollingInterval: 1000 });
const shop = await connect(nodes, { cookie: process.env.SHOP_COOKIE, timeoutMs: Number.POSITIVE_INFINITY });

await shop.serve(
  "Shop.Mailer",
  {
    confirm({ args: [order] }) {
      console.log(`Dear ${order.customer}, your ${order.item} is on its way.`);
      return atom("ok");
    },
  },
  { concurrency: 8 },
);
console.log("ready");
process.once("SIGTERM", () => shop.drain());
