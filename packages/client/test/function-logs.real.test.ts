import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { ElixirNodes } from "../../../test/support/elixir-node.ts";
import { elixirOf, needsOtp } from "../../../test/support/peers.ts";

// The `Logger` of Elixir 1.14 ignores the group leader, so it cannot show this fault.
it("what a function logs or prints stays on its node, also after a reconnection", async (context) => {
  needsOtp(context, 27);
  const nodes = await ElixirNodes.start(elixirOf(27));
  onTestFinished(() => nodes.stop());
  const script = fileURLToPath(new URL("elixir/shop.exs", import.meta.url));
  const { name, process } = await nodes.node("shop1@127.0.0.1", script);
  const shop = await nodes.connect(name);
  onTestFinished(() => shop.close());

  for (const id of [1, 2]) {
    await shop.call("Judge", "eval", [
      `require Logger; Logger.info("refunded ${id}"); IO.puts("printed ${id}")`,
    ]);
    await expect.poll(() => process.output).toContain(`[info] refunded ${id}`);
    await expect.poll(() => process.output).toContain(`printed ${id}`);
    shop.node.disconnect(name);
  }
});
