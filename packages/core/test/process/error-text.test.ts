import { atom, Fun, Pid, parseTerm, tuple } from "@isthmus/etf";
import { expect, it } from "vitest";
import { describeSafely } from "../../src/process/error-text.ts";

it("blames a fun whose module is missing, and not the function that has called it", () => {
  const fun = new Fun({
    module: atom("Elixir.ShopWeb.Links"),
    arity: 1,
    uniq: Buffer.alloc(16),
    index: 0,
    oldIndex: 0,
    oldUniq: 0,
    creator: new Pid(atom("shop@host"), 1, 0, 1),
    free: [],
  });
  const stack = [tuple(fun, [7], []), parseTerm("{'Elixir.Billing.Api', charge, 1, []}")];

  expect(describeSafely(atom("undef"), {}, stack)).toContain('ShopWeb.Links."-fun-"/1 is undefined');
});

it.each([
  ["The prompt is too long.", "The prompt is too long"],
  ["Wait for it...", "Wait for it..."],
])("leaves the final period of the message %j to its caller", (message, shown) => {
  const exception = `#{'__struct__' => 'Elixir.Refused', '__exception__' => true, message => <<"${message}">>}`;
  expect(describeSafely(parseTerm(exception), { showValuesInErrors: true })).toBe(`** (Refused) ${shown}`);
});
