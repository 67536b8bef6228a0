// Histories of a burst of function casts that is several times a node's share of `max_relations`. Every cast
// must run once, and the calls of the very same process must not wait for them.
import { atom } from "@isthmus/etf";
import { MAX_BACKLOG_BYTES, NODE_SHARE } from "../../src/plan/options.ts";
import { THRESHOLDS } from "../../src/router/flow/thresholds.ts";
import { random } from "./random.ts";
import { after, runFor } from "./time.ts";
import { bridgeName, roomOf, Topology } from "./topology.ts";
import { Worker } from "./workload.ts";
import { World } from "./world.ts";

/** A call that waited for even one cast to end would take longer. */
const CALL_MS = 900;

export class CastWorld extends World {
  override readonly losesNothing = true;
  override readonly castMs = random.pick([0, 1000, 3000]);

  constructor() {
    super(
      Object.assign(new Topology(false), { maxRelations: random.pick([128, 256]), maxWaitingBytes: 2 ** 26 }),
    );
  }

  override async run(): Promise<void> {
    Object.assign(this, { largeShare: 0, oversizedShare: 0, jobMessages: 0 });
    THRESHOLDS.laneBytes = MAX_BACKLOG_BYTES;
    await this.start();
    const { nodes, maxRelations, hasSites } = this.topology;
    const bridge = atom(bridgeName("shop"));
    const room = { name: atom(roomOf(nodes.billing[0])), node: bridge };
    const senders = nodes.shop.map((node) => new Worker(this, this.beams.get(node).spawn()));
    for (const sender of senders) sender.call(room);
    await runFor(1000);

    // The other site's bridge may use the whole limit.
    const count = random.int(2, 4) * (hasSites ? maxRelations : maxRelations / NODE_SHARE);
    const burstMs = random.pick([0, 300]);
    for (const sender of senders) {
      for (let i = 0; i < count; i++) after((burstMs * i) / count, () => sender.castFunction(bridge));
      for (let ms = 400; ms < 2000; ms += 400)
        after(ms, () => (random.chance(0.5) ? sender.call(room) : sender.spawn(bridge)));
    }
    await runFor(2000);
    await runFor(50_000, () => this.history.sent.every(({ arrivals }) => arrivals.length > 0));
    await runFor(this.castMs);
    await this.settle();

    for (const { owner, request, end } of this.history.relations) {
      const isFine = ["answered", "exited"].includes(end?.how) && end.at - request.at < CALL_MS;
      if (senders.includes(owner) && !isFine)
        this.history.violate(
          "casts hold up no calls",
          `#${request.id} ended as ${end?.how} at ${end?.at} ms`,
          owner,
        );
    }
  }
}
