import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFailed } from "vitest";
import { describeNetwork } from "../support/network-namespaces.ts";
import { isNightly } from "../support/nightly.ts";
import { type OtpRelease, peersRequired, requireOtp } from "../support/peers.ts";
import { sumOf } from "./checker.ts";
import { type Fault, withoutNotice } from "./faults.ts";
import { LONG_LIMITS, SHORT_LIMITS } from "./limits.ts";
import { type Arrangement, Sides } from "./sides.ts";

/** Two releases of OTP, and the faults to test with them. */
export type Pair = readonly [a: OtpRelease, b: OtpRelease, faults: readonly Fault[]];

const NOTHING_WRONG = sumOf([]);

/** Why these cannot run; undefined when they can. */
function missing(releases: readonly OtpRelease[]): string | undefined {
  try {
    for (const release of releases) requireOtp(release);
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

/** Divides a pair's faults into those that need short limits, and the others. */
function byLimits([a, b, faults]: Pair) {
  return [
    { a, b, limits: LONG_LIMITS, faults: faults.filter((fault) => !fault.waitsForLimit) },
    { a, b, limits: SHORT_LIMITS, faults: faults.filter((fault) => fault.waitsForLimit) },
  ].filter((run) => run.faults.length > 0);
}

/**
 * Tests two connected clusters, under load in both directions, with one fault after the other. Only the
 * nightly run goes beyond the first pair.
 */
export function describeFaults(title: string, arrangement: Arrangement, all: readonly Pair[]): void {
  const pairs = isNightly ? all : all.slice(0, 1);
  describeNetwork(title, () => {
    for (const [a, b] of pairs) {
      const reason = missing([a, b]);
      if (reason === undefined) continue;
      // OTP 29 is not everywhere; the others have to be where peers are required
      it.skipIf(!peersRequired || b === 29)(`OTP ${a} and OTP ${b}: ${reason}`, () => {
        throw new Error(reason);
      });
    }

    const runs = pairs.filter(([a, b]) => missing([a, b]) === undefined).flatMap(byLimits);
    describe.each(runs)(
      "OTP $a and OTP $b, with a tick time of $limits.tickSeconds s",
      ({ a, b, limits, faults }) => {
        let sides: Sides;
        beforeAll(async () => {
          sides = await Sides.start(a, b, arrangement, limits);
        });
        afterAll(() => sides?.stop());

        beforeEach(() => {
          onTestFailed(() => {
            for (const { title: name, output } of sides?.bridges ?? [])
              process.stderr.write(`${name} printed:\n${output.slice(-1500)}\n`);
          });
        });

        it.each(faults.map((fault) => [fault.title, fault.run] as const))(
          "%s",
          { timeout: 180_000 },
          async (_, run) => {
            await run(sides);
            await sides.progressed();
            expect(await sides.wrong()).toEqual(NOTHING_WRONG);
          },
        );

        it("after the faults no process gets a false notification, and every call ends", async () => {
          await withoutNotice(sides, () => sides.progressed(10));
          await sides.quiesce();
          expect(await sides.wrong()).toEqual(NOTHING_WRONG);
          for (const { output } of sides.bridges) expect(output).not.toMatch(/"level":"error"/);
        });
      },
    );
  });
}
