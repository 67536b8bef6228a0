import { expect, it } from "vitest";
import { FragmentRoom } from "../../src/channel/fragments.ts";
import { addJob } from "../../src/channel/slices.ts";

it("clusters take turns, however much work one of them has", async () => {
  const [shop, ads] = [new FragmentRoom(1e9), new FragmentRoom(1e9)];
  const order: string[] = [];
  const add = (cluster: string, room: FragmentRoom): void => {
    const step = (): boolean => order.push(cluster) > 0;
    addJob({ bytes: 1, room, step });
  };
  for (let i = 0; i < 100; i++) add("shop", shop);
  for (let i = 0; i < 3; i++) add("ads", ads);
  await expect.poll(() => order.length).toBe(103);
  expect(order.lastIndexOf("ads")).toBeLessThan(7);
});
