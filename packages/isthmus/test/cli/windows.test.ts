// On Windows, elixir and iex are batch files, which Node.js neither finds nor starts.
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished, vi } from "vitest";
import { pretendPlatform } from "../../../../test/support/platform.ts";
import { RunningCommand } from "../../src/cli/attach/command.ts";
import { evaluate } from "../../src/convert/settings.ts";

it("convert recommends --node", async () => {
  pretendPlatform("win32");
  await expect(evaluate(fileURLToPath(import.meta.url), [])).rejects.toThrow(/^On Windows.* Use --node/);
});

it("attach recommends cmd /c", async () => {
  pretendPlatform("win32");
  const written = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  // The command would take over this process's signals.
  const listened = vi.spyOn(process, "on").mockReturnValue(process);
  onTestFinished(() => {
    written.mockRestore();
    listened.mockRestore();
  });
  expect(await new RunningCommand(["no-such-iex"], {}, () => {}).status).toBe(127);
  expect(written).toHaveBeenCalledWith(expect.stringContaining("write: -- cmd /c no-such-iex"));
});
