// Cases about ticks, and about what happens to links and monitors when a connection ends.

import { ALWAYS, define, type Section } from "../case.ts";
import { matching, type Peer } from "../peer.ts";
import { raw, u32 } from "../terms.ts";
import type { Trial } from "../trial.ts";
import { Deviation } from "../wire.ts";

const SLOW = { onRequest: "slow" } as const;
/** A BEAM checks its connections four times per tick time. */
const ROUNDS = 4;

export const TICKS: Section = {
  name: "ticks",
  title: "connections without messages",
  cases: [
    define("9.1", ALWAYS, "Treats empty frames as ticks, anywhere between signals.", async (trial) => {
      const peer = await trial.connect();
      peer.answersTicks = false;
      peer.wire.write(raw(u32(0), u32(0), u32(0)));
      await trial.answers(peer);
    }),
    define(
      "9.2",
      ALWAYS,
      "Keeps a connection that carries only ticks open beyond the tick time, and sends ticks itself.",
      async (trial) => {
        const [peer, ms] = [await trial.connect(), trial.subject.tickSeconds * 1000];
        peer.answersTicks = false;
        for (let round = 0; round < ROUNDS + 2; round++) {
          peer.wire.frame();
          if (await peer.wire.closesWithin(ms / ROUNDS))
            throw new Deviation("The node closed the connection.");
        }
        if (peer.ticks < 2)
          throw new Deviation(`The node sent ${peer.ticks} ticks in ${(1.5 * ms) / 1000} s.`);
      },
      SLOW,
    ),
    define(
      "9.3",
      ALWAYS,
      "Closes a silent connection after the tick time, give or take a quarter.",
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

/** Checks that a worker gets `noconnection` when the connection ends, after `relate` has set up a link or monitor. */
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
    define("10.1", ALWAYS, "A process that the disconnected node linked to gets noconnection.", (trial) =>
      losesConnection(trial, link),
    ),
    define("10.2", ALWAYS, "A process that linked to the disconnected node gets noconnection.", (trial) =>
      losesConnection(trial, (peer, worker) => trial.ask(peer, worker, "link", peer.self)),
    ),
    define(
      "10.3",
      ALWAYS,
      "A process that monitors a process of the disconnected node gets 'DOWN' with noconnection.",
      (trial) => losesConnection(trial, (peer, worker) => trial.ask(peer, worker, "monitor", peer.self)),
    ),
    define(
      "10.4",
      ALWAYS,
      "A connection that ends in the middle of a frame counts as an ordinary disconnect.",
      (trial) =>
        losesConnection(trial, link, (peer) => {
          peer.wire.write(raw(u32(100), 112, 131));
          return peer.close();
        }),
    ),
    define("10.5", "25", "A connection that is replaced counts as an ordinary disconnect.", (trial) =>
      losesConnection(trial, link, (peer) => trial.connect(peer.local)),
    ),
    define(
      "10.6",
      ALWAYS,
      "Links and monitors of a disconnected node do not come back with its next connection.",
      async (trial) => {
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
          throw new Deviation("The node reported an exit to a process from the earlier connection.");
      },
    ),
  ],
};
