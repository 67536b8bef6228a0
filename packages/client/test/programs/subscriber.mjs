// A subscriber in its own process, for a test that pauses it. It prints the number of each event, and each
// gap.
import { connect } from "@isthmus/client";

const say = (...words) => process.stdout.write(`${words.join(" ")}\n`);
const shop = await connect(process.argv[2], { cookie: "biscuit", subscriptions: "relay" });
for (const topic of ["loud", "quiet"]) {
  const events = shop.subscribe("Shop.PubSub", topic, { onGap: () => say(topic, "gap") });
  await events.ready();
  void (async () => {
    for await (const [number] of events) say(topic, number);
  })();
}
say("subscribed");
