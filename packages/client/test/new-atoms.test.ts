// The promise: the application's data creates at most 10,000 atoms, and only what may reach a node counts.
import { clientValues } from "@isthmus/etf/internal";
import { silentLogger } from "@isthmus/wire/internal";
import { expect, it, onTestFinished, vi } from "vitest";
import { startFake } from "./cluster.ts";

/** Loads a separate copy of the client, because other tests still need to create atoms. */
async function freshClient() {
  const hook = clientValues.toTerm;
  onTestFinished(() => {
    clientValues.toTerm = hook;
  });
  vi.resetModules();
  const exported = await import("../src/index.ts");
  vi.resetModules();
  return exported;
}

const body = (prefix: string, count: number) =>
  Object.fromEntries(Array.from({ length: count }, (_, i) => [`${prefix}${i}`, i]));
const LIMIT = { code: "ATOM_LIMIT" };

it("unbounded names cannot fill the node's atom table", async () => {
  const { toTerm, keyword, struct, stringKeys } = await freshClient();
  toTerm([body("a", 4000), keyword(body("b", 3000)), struct("Row", body("c", 3000))]);

  for (const value of [{ other: 1 }, keyword({ other: 1 }), struct("Row", { other: 1 })])
    expect(() => toTerm(value)).toThrow(expect.objectContaining(LIMIT));
  expect(() => toTerm([{ a1: 1 }, stringKeys({ other: 1 })])).not.toThrow();
});

it("a value that is not sent uses up no atoms, and one that is on its way does", async () => {
  const { connect, keyword, struct } = await freshClient();
  const { cluster, fake } = await startFake();
  fake.serve("echo", { call: () => true });
  const { cookie, resolver } = cluster.options;
  const client = await connect(fake.name, { cookie, resolver, logger: silentLogger });
  onTestFinished(() => client.close());
  const echo = client.server("echo");

  keyword(body("a", 9000));
  struct("Row", body("b", 9000));
  await expect(echo.call("put", body("c", 10_001))).rejects.toMatchObject(LIMIT);
  await expect(echo.call("put", body("d", 9000), Number.NaN)).rejects.toMatchObject({
    code: "VALUE_INVALID",
  });
  const aborted = client.server("echo", { signal: AbortSignal.abort() });
  await expect(aborted.call("put", body("e", 9000))).rejects.toMatchObject({ name: "AbortError" });

  // The names stay in use although one of the two requests that have them is not sent.
  const [unsent, running] = [aborted.call("put", body("f", 9000)), echo.call("put", body("f", 9000))];
  await expect(unsent).rejects.toThrow();
  await expect(echo.call("put", body("g", 2000))).rejects.toMatchObject(LIMIT);
  expect(await running).toBe(true);
  await expect(echo.call("put", body("g", 2000))).rejects.toMatchObject(LIMIT);
});
