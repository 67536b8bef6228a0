import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import { until } from "../support/two-clusters.ts";
import { SHORT_LIMITS } from "./limits.ts";
import type { Member } from "./member.ts";
import type { Sides } from "./sides.ts";
import { cut, cutFor, mend } from "./wire.ts";

/** A fault in two clusters under load, or in the bridge between them. It is over when `run` returns. */
export interface Fault {
  readonly title: string;
  /** Whether the fault is noticed only when a time limit expires, so that it needs short ones. */
  readonly waitsForLimit?: boolean;
  run(sides: Sides): Promise<void>;
}

/** All members. */
export const ALL_MEMBERS = ["a1", "a2", "b1", "b2"];

/** Longer than any node or bridge needs to notice a silent connection: up to 1.25 tick times. */
const LONG_MS = 1_500 * SHORT_LIMITS.tickSeconds;
/** Shorter than the time after which a silent node counts as lost. */
const SHORT_MS = 1_500;
/** TCP asks again after 0.2, 0.6, 1.4 and 3 seconds, so a cut link is silent for longer than it is cut. */
const SHORT_CUT_SECONDS = 1;

/** Runs `during`, and waits until senders on each of the members with these ids were notified. */
export async function noticedBy(
  sides: Sides,
  ids: readonly string[],
  during: () => Promise<void>,
): Promise<void> {
  const before = await sides.notices();
  await during();
  await sides.noticed(
    ids.map((id) => sides.member(id)),
    before,
  );
}

/** Runs `during`, which must not cause any notification. */
export async function withoutNotice(sides: Sides, during: () => Promise<void>): Promise<void> {
  const counted = async (): Promise<object> => ({
    notices: Object.fromEntries(Array.from(await sides.notices(), ([{ id }, count]) => [id, count])),
    gaps: await sides.gaps(),
  });
  const before = await counted();
  await during();
  await sides.progressed();
  expect(await counted()).toEqual(before);
}

/** A node is killed, and started again once all its peers were notified. */
const killedNode = (id: string, others: readonly string[]): Fault => ({
  title: `node ${id} is killed and started again`,
  async run(sides) {
    await noticedBy(sides, others, () => sides.member(id).kill());
    await sides.member(id).start();
  },
});

/** A node is stopped for longer than its peers wait. */
const pausedNode = (id: string, others: readonly string[]): Fault => ({
  title: `node ${id} is paused for longer than the tick time`,
  waitsForLimit: true,
  async run(sides) {
    const member = sides.member(id);
    const before = await member.notices();
    await noticedBy(sides, others, async () => {
      await member.pause();
      await sleep(LONG_MS);
    });
    member.resume();
    await sides.noticed([member], new Map([[member, before]]));
  },
});

/** After `before`, the link between the bridge and a node is cut for longer than the tick time. */
const cutLink = (
  id: string,
  others: readonly string[],
  when = "",
  before?: (sides: Sides) => Promise<void>,
): Fault => ({
  title: `the link between the bridge and ${id} is cut for longer than the tick time${when}`,
  waitsForLimit: true,
  async run(sides) {
    const ends = [sides.member(id).host, [sides.bridges[0]!.host]] as const;
    await before?.(sides);
    try {
      await noticedBy(sides, [id, ...others], () => cut(...ends));
    } finally {
      await mend(...ends);
    }
  },
});

/** A bridge is paused for longer than the tick time, and longer than the grace time of another site. */
export const pausedBridge = (bridge = 0, name = "the bridge"): Fault => ({
  title: `${name} is paused for longer than the tick time`,
  waitsForLimit: true,
  async run(sides) {
    await noticedBy(sides, ALL_MEMBERS, async () => {
      await sides.bridges[bridge]!.pause();
      await sleep(LONG_MS);
    });
    sides.bridges[bridge]!.resume();
  },
});

/**
 * While `during` runs a bridge ends, and another one has its place after it: pids of before are the same
 * processes by its state file, and never others. One that is killed may not have saved what is new, and then
 * they are dead.
 */
async function replacedWhile(sides: Sides, isKilled: boolean, during: () => Promise<void>): Promise<void> {
  for (const member of sides.members) await member.checker.keep(sides.peersOf(member)[0]!);
  await during();
  await sides.progressed();
  for (const { checker } of sides.members) {
    const { same = 0, dead = 0, ...wrong } = await checker.probe();
    expect(wrong).toEqual({ impostors: 0, hung: 0 });
    expect(isKilled ? same + dead : same).toBe(2);
  }
}

/** A bridge stops, and is started again once all members were notified. */
export const endedBridge = (how: "killed" | "shut down", bridge = 0, name = "the bridge"): Fault => ({
  title: `${name} is ${how} and started again`,
  run: (sides) =>
    replacedWhile(sides, how === "killed", async () => {
      const program = sides.bridges[bridge]!;
      await noticedBy(sides, ALL_MEMBERS, () => (how === "killed" ? program.kill() : program.stop()));
      await program.start();
    }),
});

/** A bridge is killed, and started again immediately. */
export const replacedBridge = (bridge = 0, name = "the bridge"): Fault => ({
  title: `${name} is killed and started again at once`,
  run: (sides) =>
    replacedWhile(sides, true, () =>
      noticedBy(sides, ALL_MEMBERS, async () => {
        await sides.bridges[bridge]!.kill();
        await sides.bridges[bridge]!.start();
      }),
    ),
});

/** Faults of nodes, which end connections: the peers are notified. */
export const NODE_FAULTS = {
  killedA: killedNode("a1", ["b1", "b2"]),
  killedB: killedNode("b1", ["a1", "a2"]),
  pausedA: pausedNode("a1", ["b1", "b2"]),
  pausedB: pausedNode("b2", ["a1", "a2"]),
} satisfies Record<string, Fault>;

/** Faults of the only bridge, and of the links to it. */
export const BRIDGE_FAULTS = {
  cutA: cutLink("a1", ["b1", "b2"]),
  cutB: cutLink("b1", ["a1", "a2"]),
  pausedBridge: pausedBridge(),
  killedBridge: endedBridge("killed"),
  replacedBridge: replacedBridge(),
  stoppedBridge: endedBridge("shut down"),
} satisfies Record<string, Fault>;

/** A link is cut while the socket of the node is full. */
export const CUT_WHEN_FULL: Fault = cutLink("b1", ["a1", "a2"], " while much data is in flight", (sides) =>
  flood(sides, sides.member("b1"), sides.member("a1")),
);

/** Sends 128 MiB to a member, more than all buffers on the way can hold. */
async function flood(sides: Sides, from: Member, to: Member, count = 2048): Promise<void> {
  await from.checker.flood(sides.peersOf(from).find((peer) => peer.includes(to.id))!, count, 65_536);
}

/** A bridge is paused for less than the tick time. */
export const shortlyPausedBridge = (bridge = 0, name = "the bridge"): Fault => ({
  title: `${name} is paused for less than the tick time`,
  run: (sides) =>
    withoutNotice(sides, async () => {
      await sides.bridges[bridge]!.pause();
      await sleep(SHORT_MS);
      sides.bridges[bridge]!.resume();
    }),
});

/** Short faults: there are no notifications, and nothing is lost. */
export const SHORT_FAULTS = {
  pausedNode: {
    title: "a node is paused for less than the tick time",
    run: (sides: Sides) =>
      withoutNotice(sides, async () => {
        const member = sides.member("b1");
        await member.pause();
        await sleep(SHORT_MS);
        member.resume();
      }),
  },
  cutLink: {
    title: "the link between a bridge and a node is cut for less than the tick time",
    run: (sides: Sides) =>
      withoutNotice(sides, () =>
        cutFor(
          sides.member("a1").host,
          sides.bridges.map(({ host }) => host),
          SHORT_CUT_SECONDS,
        ),
      ),
  },
  slowConsumer: {
    title: "a node does not read for a while, and less waits for it than its limit",
    run: (sides: Sides) =>
      withoutNotice(sides, async () => {
        const slow = sides.member("b1");
        const sender = sides.member("a1");
        const before = sides.bridges.map(({ memory }) => memory);
        let most = 0;
        const floods = async (): Promise<number> => (await sender.checker.report())["floods"] ?? 0;
        const flooded = (await floods()) + 1;
        await flood(sides, sender, slow, 768);
        await slow.pause();
        for (const end = Date.now() + SHORT_MS; Date.now() < end; await sleep(20))
          most = Math.max(most, ...sides.bridges.map(({ memory }, i) => memory - before[i]!));
        slow.resume();
        expect(most).toBeLessThan(96 * 1024 * 1024);
        await until(async () => (await floods()) === flooded, "all of it has come");
      }),
  },
} satisfies Record<string, Fault>;
