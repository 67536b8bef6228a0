import { expect, it } from "vitest";
import { FakeClock } from "../../../test/support/fake-clock.ts";

/** A clock with a repeating two-second timer, and the times at which the timer has fired. */
function ticking(): { clock: FakeClock; ran: number[] } {
  const clock = new FakeClock();
  const ran: number[] = [];
  const tick = (): void => {
    clock.after(2000, () => {
      ran.push(clock.now());
      tick();
    });
  };
  tick();
  return { clock, ran };
}

it("runs each timer when it is due", () => {
  const { clock, ran } = ticking();
  clock.advance(8000);
  expect(ran).toEqual([2000, 4000, 6000, 8000]);
});

it("runs an overdue timer once after the process was suspended", () => {
  const { clock, ran } = ticking();
  clock.stall(8000);
  clock.advance(2000);
  expect(ran).toEqual([8000, 10_000]);
});
