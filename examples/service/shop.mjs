// The connection that web.mjs and mailer.mjs each use. It waits for the other tiers, so they may start later.
import { connect } from "@isthmus/client";

// Each event takes only one bridge, so a client needs all of them.
const { BRIDGES = "to_shop_a@127.0.0.1,to_shop_b@127.0.0.1", WEB_COOKIE } = process.env;

export const shop = await connect(BRIDGES.split(","), {
  cookie: WEB_COOKIE,
  timeoutMs: Number.POSITIVE_INFINITY,
  balance: "round-robin",
});
