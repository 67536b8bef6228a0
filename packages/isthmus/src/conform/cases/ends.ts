// Cases about ticks, and about what happens to links and monitors when a connection ends.

import { ALWAYS, define, type Section } from "../case.ts";
import { matching, type Peer } from "../peer.ts";
import { raw, u32 } from "../terms.ts";
import type { Trial } from "../trial.ts";
import { Deviation } from "../wire.ts";

const SLOW = { onRequest: "slow" } as const;
/** A BEAM checks each connection for traffic four times per `net_ticktime`. */
const ROUNDS = 4;

export const TICKS: Section = {
  name: "ticks",
  title: "connections without messages",
  cases: [
    define("9.1", ALWAYS, "Accepts empty frames between signals as ticks.", async (trial) => {
      const peer = await trial.connect();
      peer.answersTicks = false;
      peer.wire.write(raw(u32(0), u32(0), u32(0)));
      await trial.answers(peer);
    }),
    define(
      "9.2",
      ALWAYS,
      "Sends ticks on an idle connection, and keeps the connection open as long as our ticks arrive.",
      async (trial) => {
        const [peer, ms] = [await trial.connect(), trial.subject.tickSeconds * 1000];
        peer.answersTicks = false;
        for (let round = 0; round < ROUNDS + 2; round++) {
          peer.wire.frame();
          if (await peer.wire.closesWithin(ms / ROUNDS))
            throw new Deviation("The node closed the connection.");
        }
        if (peer.ticks < 2)
          throw new Deviation(`Expected at least 2 ticks in ${(1.5 * ms) / 1000} s, but got ${peer.ticks}.`);
      },
      SLOW,
    ),
    define(
      "9.3",
      ALWAYS,
      "Closes a silent connection after the tick time, plus or minus 25%.",
      async (trial) => {
        const { tickSeconds, timeoutMs } = trial.subject;
        const started = Date.now();
        const peer = await trial.connect();
        peer.answersTicks = false;
        const isClosed = await peer.wire.closesWithin(1250 * tickSeconds + timeoutMs);
        const seconds = (Date.now() - started) / 1000;
        if (!isClosed || seconds < 0.7 * tickSeconds)
          throw new Deviation(
            `The connection is ${isClosed ? "closed" : "open"} after ${seconds.toFixed(1)} s.`,
          );
      },
      SLOW,
    ),
  ],
};

/**
 * Checks that a worker gets `noconnection` when the connection ends, after `relate` has set up a link or
 * monitor.
 */
async function losesConnection(
  trial: Trial,
  relate: (peer: Peer, worker: Buffer) => unknown,
  end: (peer: Peer) => Promise<unknown> = (peer) => peer.close(),
): Promise<void> {
  const peer = await trial.connect();
  const worker = await trial.worker(peer);
  await relate(peer, worker);
  await trial.expectExits(peer, worker);
  await end(peer);
  await trial.expectExits(await trial.connect(), worker, "noconnection");
}

const link = (peer: Peer, to: Buffer) => peer.signal("LINK", { to });

export const DISCONNECTS: Section = {
  name: "disconnects",
  title: "links and monitors when a connection ends",
  cases: [
    define("10.1", ALWAYS, "A link that we created delivers noconnection when we disconnect.", (trial) =>
      losesConnection(trial, link),
    ),
    define(
      "10.2",
      ALWAYS,
      "A link that the node created delivers noconnection when we disconnect.",
      (trial) => losesConnection(trial, (peer, worker) => trial.ask(peer, worker, "link", peer.self)),
    ),
    define(
      "10.3",
      ALWAYS,
      "A monitor on our process delivers 'DOWN' with noconnection when we disconnect.",
      (trial) => losesConnection(trial, (peer, worker) => trial.ask(peer, worker, "monitor", peer.self)),
    ),
    define(
      "10.4",
      ALWAYS,
      "A link delivers noconnection when we disconnect in the middle of a frame.",
      (trial) =>
        losesConnection(trial, link, (peer) => {
          peer.wire.write(raw(u32(100), 112, 131));
          return peer.close();
        }),
    ),
    define("10.5", "25", "A link delivers noconnection when we replace the connection.", (trial) =>
      losesConnection(trial, link, (peer) => trial.connect(peer.local)),
    ),
    define("10.6", ALWAYS, "Our links and monitors are not restored when we reconnect.", async (trial) => {
      const before = await trial.connect();
      const to = await trial.worker(before);
      link(before, to);
      if (before.has("DIST_MONITOR")) before.signal("MONITOR_P", { to });
      await trial.expectExits(before, to);
      await before.close();
      const peer = await trial.connect(before.local);
      peer.signal("LINK", { from: peer.pid(2), to });
      await trial.ask(peer, to, "stop", "shutdown");
      await peer.expect("exit", { to: peer.pid(2) });
      await trial.answers(peer);
      if ((["exit", "down"] as const).some((kind) => peer.got(matching(kind, { to: peer.self }))))
        throw new Deviation(
          "The node sent an exit or 'DOWN' for a link or monitor from the previous connection.",
        );
    }),
  ],
};
