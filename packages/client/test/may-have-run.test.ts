// A temporary error does not mean that the request is safe to repeat, so its message must say which it is.
import { IsthmusError } from "@isthmus/wire";
import { expect, it } from "vitest";
import { behindBridge } from "../src/calls/refusals.ts";
import { atom, isTemporary, toTerm, tuple } from "../src/index.ts";
import { startFake } from "./cluster.ts";

const BRIDGE = "bridge@127.0.0.1";
const never = (): Promise<never> => new Promise(() => undefined);

function expectMayHaveRun(error: unknown, code: string): void {
  expect(error).toMatchObject({ code, message: expect.stringContaining("may have run") });
  expect((error as Error).message).not.toMatch(/try again/i);
  expect(isTemporary(error)).toBe(true);
}

function erpcFailure(kind: string): IsthmusError {
  const reason = toTerm(tuple(atom("erpc"), atom(kind)));
  return new IsthmusError("RPC_FAILED", "The call failed.", { context: { reason } });
}

it("a call that times out may have run", async () => {
  const { fake, open } = await startFake();
  fake.serve("payments", { call: never });
  const payments = (await open()).server("payments", { timeoutMs: 50 });
  expectMayHaveRun(await payments.call("charge").catch((error) => error), "CALL_TIMEOUT");
});

it.each(["server", "function"])("a call to a %s may have run if its connection is lost", async (kind) => {
  const { fake, open } = await startFake();
  const client = await open();
  const charge = (): Promise<never> => {
    fake.disconnect(client.node.name);
    return never();
  };
  fake.serve("payments", { call: charge });
  fake.processes.expose({ "payments:charge/0": charge });

  const call =
    kind === "server" ? client.server("payments").call("charge") : client.call("payments", "charge", []);
  expectMayHaveRun(await call.catch((error) => error), "NO_CONNECTION");
});

it.each([
  ["system_limit", "LIMIT_REACHED"],
  ["noconnection", "NO_CONNECTION"],
])("a call that ends with %s behind a bridge may have run", (kind, code) => {
  expectMayHaveRun(behindBridge(erpcFailure(kind), BRIDGE, undefined), code);
});

it("a call that a bridge has refused for lack of a node has not run", () => {
  expect(behindBridge(erpcFailure("noconnection"), BRIDGE, { kind: "no_node", names: [] })).toMatchObject({
    code: "NO_NODE",
    message: expect.stringContaining("has not run"),
  });
});
