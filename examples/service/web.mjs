// An HTTP service in front of two GenServers, with live events. It may start before Elixir, and survives its restarts.
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { connect, isIsthmusError, isTemporary, ok, stringKeys } from "@isthmus/client";

const { SHOP_NODE = "shop@127.0.0.1", SHOP_COOKIE, PORT = "8080", HOST = "127.0.0.1" } = process.env;
const shop = await connect(SHOP_NODE, {
  cookie: SHOP_COOKIE,
  timeoutMs: Number.POSITIVE_INFINITY,
  subscriptions: "relay",
});
const stock = shop.server("Shop.Stock", { timeoutMs: 2000 });
const orders = shop.server("Shop.Orders", { timeoutMs: 2000 });

const routes = {
  "GET /health": async () => shop.status(),
  "GET /orders": async () => orders.call("list"),
  "POST /orders": async (request) => {
    const order = JSON.parse(await text(request));
    // Validate the input, because a message that matches no clause would crash the GenServer.
    if (typeof order?.item !== "string" || typeof order.customer !== "string") throw new SyntaxError();
    ok(await stock.call("take", order.item));
    return ok(await orders.call("place", stringKeys(order)));
  },
};

/** Browsers that listen to `GET /events`. */
const browsers = new Set();
const send = (event, data) => {
  for (const browser of browsers) browser.write(`event: ${event}\ndata: ${JSON.stringify(data)}\n\n`);
};

// If events may have been missed, tell the browsers to reload the orders.
const events = shop.subscribe("Shop.PubSub", "orders", { onGap: () => send("reload", {}) });
await events.ready();

async function follow() {
  for await (const [event, order] of events) send(event, order);
}
const following = follow();

const server = createServer(async (request, response) => {
  const path = `${request.method} ${request.url}`;
  if (path === "GET /events") {
    response.writeHead(200, { "content-type": "text/event-stream" }).flushHeaders();
    browsers.add(response);
    response.on("close", () => browsers.delete(response));
    return;
  }
  const answer = (status, body) =>
    response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body));
  try {
    const route = routes[path];
    if (route === undefined) answer(404, { error: "not found" });
    else answer(200, await route(request));
  } catch (error) {
    if (error instanceof SyntaxError) answer(400, { error: "Send JSON with an item and a customer." });
    else if (isIsthmusError(error) && error.code === "ERROR_REPLY")
      answer(409, { error: error.context.reason });
    else if (isTemporary(error)) answer(503, { error: "Try again in a moment." });
    else {
      console.error(error);
      answer(500, { error: "Internal server error." });
    }
  }
});
server.listen(Number(PORT), HOST, () => console.log(`listening on ${server.address().port}`));

process.once("SIGTERM", async () => {
  server.close();
  for (const browser of browsers) browser.end();
  await shop.drain();
  await following;
});
