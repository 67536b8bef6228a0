import { execFileSync } from "node:child_process";
import { closeSync, constants, mkdtempSync, openSync, readSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, expect, it } from "vitest";
import { LogOutput } from "../src/log-output.ts";

const cleanup: (() => void)[] = [];
afterEach(() => {
  for (const one of cleanup.splice(0).reverse()) one();
});

/** Opens a non-blocking pipe, with one descriptor for both ends. */
function pipe() {
  const folder = mkdtempSync(join(tmpdir(), "isthmus-log-"));
  const path = join(folder, "pipe");
  execFileSync("mkfifo", [path]);
  const fd = openSync(path, constants.O_RDWR | constants.O_NONBLOCK);
  cleanup.push(() => {
    closeSync(fd);
    rmSync(folder, { recursive: true });
  });
  const read = (): string => {
    const chunk = Buffer.alloc(2 ** 16);
    try {
      return chunk.toString("latin1", 0, readSync(fd, chunk));
    } catch {
      return "";
    }
  };
  return { fd, read };
}

it("keeps lines for a reader that has stopped, and reports how many were lost", async () => {
  const { fd, read } = pipe();
  const reported: number[] = [];
  const output = new LogOutput(fd, (lines) => reported.push(lines));
  cleanup.push(() => output.close());
  const line = (i: number): string => `${String(i).padStart(999)}\n`;
  for (let i = 0; i < 2000; i++) output.write(line(i));
  expect(output.lost).toBeGreaterThan(0);
  expect(reported).toEqual([]);
  let text = "";
  while (reported.length === 0) {
    text += read();
    await new Promise((resolve) => setImmediate(resolve));
  }
  text += read();
  const kept = 2000 - output.lost;
  expect(text).toBe(Array.from({ length: kept }, (_, i) => line(i)).join(""));
  expect(reported).toEqual([output.lost]);
  // No further lines are dropped.
  output.write(line(1));
  await expect.poll(read).toBe(line(1));
  expect(reported.length).toBe(1);
});

it.runIf(process.platform === "linux")("does not fail on write or close when the disk is full", () => {
  const fd = openSync("/dev/full", "w");
  cleanup.push(() => closeSync(fd));
  const output = new LogOutput(fd, () => undefined);
  for (let i = 0; i < 3; i++) output.write("a line\n");
  output.close();
  expect(output.lost).toBe(0);
});
