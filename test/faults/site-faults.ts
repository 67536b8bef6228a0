import { expect } from "vitest";
import type { NetworkHost } from "../support/network-namespaces.ts";
import { until } from "../support/two-clusters.ts";
import {
  ALL_MEMBERS,
  endedBridge,
  type Fault,
  noticedBy,
  pausedBridge,
  replacedBridge,
  shortlyPausedBridge,
  withoutNotice,
} from "./faults.ts";
import type { Sides } from "./sides.ts";
import { TRUNK_PORT } from "./two-sites.ts";
import { cut, cutFor, mend, resetAtRandomFor } from "./wire.ts";

/** Longer than the keep-alive time, and shorter than the grace time. */
const SHORT_CUT_SECONDS = 2.5;
/** How often the wire breaks in {@link SHORT_SITE_FAULTS.brokenWire}. */
const BREAKS = 120;
/** Of so many packets one breaks it. */
const BREAK_EVERY = 30;
/**
 * The breaks also hit the attempts to reconnect, and the wait doubles after each failure. A long streak could
 * outlast the grace time, so the wire is left alone after this long, until calls get through again.
 */
const BREAKING_SECONDS = 2;

// the bridges are started in the order b, a
const B = 0;
const A = 1;

/** Both ends of the wire: the nats-server is one, where there is one. */
const ends = ({ bridges, programs }: Sides): [NetworkHost, NetworkHost] => [
  bridges[A]!.host,
  (programs[0] ?? bridges[B]!).host,
];

/** How often the trunk was resumed. */
const resumptions = ({ bridges }: Sides): number => bridges[A]!.printed('"msg":"trunk resumed"');
const losses = ({ bridges }: Sides): number =>
  bridges.reduce((sum, bridge) => sum + bridge.printed('"msg":"trunk lost"'), 0);

/** Runs `during`, which breaks the connection, and waits until the trunk is resumed. */
async function resumed(sides: Sides, during: () => Promise<void>): Promise<void> {
  const before = [resumptions(sides), losses(sides)] as const;
  await withoutNotice(sides, async () => {
    await during();
    await until(() => resumptions(sides) > before[0], "the trunk is resumed");
  });
  expect(losses(sides)).toBe(before[1]);
}

/** Faults that are shorter than the grace time: there are no notifications, and nothing is lost. */
export const SHORT_SITE_FAULTS = {
  cutWire: {
    title: "the connection between the sites is cut for less than the grace time",
    waitsForLimit: true,
    run: (sides: Sides) =>
      resumed(sides, () => {
        const [one, other] = ends(sides);
        return cutFor(one, [other], SHORT_CUT_SECONDS);
      }),
  },
  brokenWire: {
    title: "the connection between the sites breaks repeatedly, at any byte",
    // A break during a handshake may reach only one end.
    waitsForLimit: true,
    run: (sides: Sides) =>
      resumed(sides, async () => {
        const before = resumptions(sides);
        const [host] = ends(sides);
        const breakForAWhile = async (): Promise<boolean> => {
          await resetAtRandomFor(host, TRUNK_PORT, BREAK_EVERY, BREAKING_SECONDS);
          await sides.progressed();
          return resumptions(sides) >= before + BREAKS;
        };
        await until(breakForAWhile, `it broke ${BREAKS} times`, 150_000);
      }),
  },
  pausedA: shortlyPausedBridge(A, "the dialing bridge"),
  pausedB: shortlyPausedBridge(B, "the accepting bridge"),
} satisfies Record<string, Fault>;

/** Messages in the server are lost; the trunk sends them again. */
export const RESTARTED_NATS: Fault = {
  title: "the nats-server is killed and started again",
  // A handshake is lost if the other site has not subscribed again yet.
  waitsForLimit: true,
  run: (sides: Sides) =>
    resumed(sides, async () => {
      await sides.programs[0]!.kill();
      await sides.programs[0]!.start();
    }),
};

/** Faults that end sessions of the trunk: the peers are notified. */
export const SITE_FAULTS = {
  cutWire: {
    title: "the connection between the sites is cut for longer than the grace time",
    waitsForLimit: true,
    async run(sides: Sides) {
      const [one, other] = ends(sides);
      try {
        await noticedBy(sides, ALL_MEMBERS, () => cut(one, [other]));
      } finally {
        await mend(one, [other]);
      }
    },
  },
  pausedA: pausedBridge(A, "the dialing bridge"),
  pausedB: pausedBridge(B, "the accepting bridge"),
  // The other site waits for the grace time.
  killedA: { ...endedBridge("killed", A, "the dialing bridge"), waitsForLimit: true },
  replacedA: replacedBridge(A, "the dialing bridge"),
  replacedB: replacedBridge(B, "the accepting bridge"),
  stoppedA: endedBridge("shut down", A, "the dialing bridge"),
  stoppedB: endedBridge("shut down", B, "the accepting bridge"),
} satisfies Record<string, Fault>;
