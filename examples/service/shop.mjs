// The connection that web.mjs and mailer.mjs each use. It waits for the other tiers, so they may start later.
import { AsyncLocalStorage } from "node:async_hooks";
import { connect } from "@isthmus/client";

// Each event takes only one bridge, so a client needs all of them.
const { BRIDGES = "to_shop_a@127.0.0.1,to_shop_b@127.0.0.1", WEB_COOKIE } = process.env;

/** Holds the context of the current HTTP request, which goes along with each call. */
export const requests = new AsyncLocalStorage();

export const shop = await connect(BRIDGES.split(","), {
  cookie: WEB_COOKIE,
  timeoutMs: Number.POSITIVE_INFINITY,
  balance: "round-robin",
  context: () => requests.getStore(),
});
