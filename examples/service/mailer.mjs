// A worker that Elixir calls through the bridges. Start as many replicas as you like.
import { shop } from "./shop.mjs";

const handlers = {
  confirm({ args: [customer, item] }) {
    console.log(`Dear ${customer}, your ${item} is on its way.`);
    return "sent";
  },
};

await shop.serve("Shop.Mailer", handlers, { concurrency: 8 });
console.log("ready");
process.once("SIGTERM", () => shop.drain());
