import { setTimeout } from "node:timers/promises";
import { expect, it, vi } from "vitest";
import { Channel } from "../../src/workers/channel.ts";
import { frame, otherEnd } from "./other-end.ts";

async function start() {
  const frames: [number, string][] = [];
  const onClose = vi.fn();
  const end = await otherEnd(
    (path) => new Channel(path, (id, bytes) => frames.push([id, String(bytes)]), onClose),
  );
  return { ...end, frames, onClose };
}

it.each([1, 3, 11, 14, 100])("reads frames that arrive in pieces of %i bytes", async (size) => {
  const { output, frames } = await start();
  const sent: [number, string][] = [
    [1, "one"],
    [2 ** 47, ""],
    [3, "three"],
  ];
  const bytes = Buffer.concat(sent.map(([id, text]) => frame(id, Buffer.from(text))));
  for (let at = 0; at < bytes.length; at += size) {
    output.write(bytes.subarray(at, at + size));
    await setTimeout(1);
  }
  await expect.poll(() => frames).toEqual(sent);
});

it("carries frames that are larger than its buffers, also when it is closed right away", async () => {
  const { program, output, frames, take } = await start();
  const text = "0123456".repeat(200_000);
  output.write(frame(1, Buffer.from(text)));
  await expect.poll(() => frames[0]?.[1] === text).toBe(true);
  expect(program.flushed()).toBeUndefined();
  program.send(text);
  expect(program.flushed()).toBeInstanceOf(Promise);
  program.close();
  expect(String(await take(1)) === text).toBe(true);
});

it("reports once that the other end has gone", async () => {
  const { program, close, onClose } = await start();
  close();
  await expect.poll(() => program.isOpen).toBe(false);
  program.send(1);
  expect(onClose).toHaveBeenCalledOnce();
});
