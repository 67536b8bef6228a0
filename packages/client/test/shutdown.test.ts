import { atom } from "@isthmus/etf";
import { expect, it } from "vitest";
import { startFake } from "./cluster.ts";

it("a drain does not start a second timeout for requests that cannot be sent", async () => {
  const { fake, open } = await startFake();
  const client = await open();
  fake.connection(atom(client.node.name))!.pause();

  // The call's own timeout is shorter than the one that `close` would add.
  const call = client.server("orders", { timeoutMs: 4000 }).call("put", Buffer.alloc(20_000_000));
  const failed = expect(call).rejects.toMatchObject({ code: "NODE_CLOSED" });
  await client.drain({ timeoutMs: 20 });
  await failed;
});
