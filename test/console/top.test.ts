// isthmus top in a real terminal.
import { expect, it, onTestFinished } from "vitest";
import { startLiveBridge } from "./live-bridge.ts";
import { inTerminal } from "./screens.ts";

it("keeps drawing in a background process group, as under timeout in a script", async () => {
  const live = await startLiveBridge();
  onTestFinished(() => live.close());
  const top = inTerminal(["top", "--url", live.url], "timeout 120 % </dev/tty & read key; kill $!; wait");
  onTestFinished(async () => {
    top.type("\n");
    await top.ended;
  });

  // The first screen has no rates yet.
  await expect.poll(() => top.rows().join("\n")).toMatch(/shop -> billing orders +[1-9]/);
});
