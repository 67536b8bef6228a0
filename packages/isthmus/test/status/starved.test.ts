// What the views say about a bridge that a CPU limit pauses for a part of every 100 ms.
import { expect, it } from "vitest";
import { hangs, raises } from "../../../bridge/test/balancing/service.ts";
import { type Scene, startScene } from "./scene.ts";

/** Makes four calls a second, while each tick of the bridge is late by `lateMs`. */
async function delayed(scene: Scene, seconds: number, lateMs: number): Promise<void> {
  for (let ms = 0; ms < 1000 * seconds; ms += 250 + lateMs) {
    void scene.call(0);
    await scene.pass(0);
    scene.clock.stall(250 + lateMs);
  }
  await scene.pass(0);
}

const codesOf = (scene: Scene) => scene.overview().problems.map(({ code }) => code);

it("a throttled bridge that keeps up warns in every view", async () => {
  await using scene = await startScene();
  await delayed(scene, 10, 50);
  scene.expectShown("warning", /bridge lacks CPU time/);
  expect(codesOf(scene)).toEqual(["bridge_busy"]);
});

it.each([
  ["raises", raises, 50],
  ["hangs", hangs, 50],
  ["raises while the bridge has long stalls", raises, 600],
])("it still names a node that %s", async (_, work, lateMs) => {
  await using scene = await startScene();
  scene.work[1] = work;
  await delayed(scene, 30, lateMs);
  expect(codesOf(scene)).toContain("bridge_busy");
  for (const [view, text] of Object.entries(scene.screens())) expect(text, view).toMatch(/billing1@billing/);
});
