import { expect, it, onTestFinished, vi } from "vitest";
import { startFake } from "./cluster.ts";

const MIB = 1024 * 1024;

it("an answer that cannot fit into the container fails only its call", async () => {
  const constrained = vi.spyOn(process, "constrainedMemory").mockReturnValue(96 * MIB);
  onTestFinished(() => constrained.mockRestore());
  const { fake, open } = await startFake();
  fake.serve("Files", { call: (request) => Buffer.alloc(request.elements[1] * MIB, 255) });
  const files = (await open()).server("Files", { timeoutMs: 60_000 });

  await expect(files.call("get", 20)).rejects.toMatchObject({ code: "FRAGMENT_LIMIT" });
  expect((await files.call("get", 12)).length).toBe(12 * MIB);
});
