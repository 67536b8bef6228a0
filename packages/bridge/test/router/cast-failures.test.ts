// Which exit reasons of a function's cast count as a failure.
import { encode, parseTerm } from "@isthmus/etf";
import { expect, it } from "vitest";
import { readCastFailure } from "../../src/router/functions/read-crash.ts";

function failureOf(reason) {
  const bytes = encode(parseTerm(reason));
  return readCastFailure({ bytes, bodyStart: 1, bodyEnd: bytes.length });
}

it.each(["shutdown", "{shutdown, done}", "{shutdown, {order, 7}}", "{shutdown, {order, paid, 7}}"])(
  "%s is a clean end",
  (reason) => expect(failureOf(reason)).toBeUndefined(),
);

it.each([
  "{shutdown, {gen_server, call, [db, save]}}",
  "{{shutdown, closed}, {'Elixir.GenServer', call, [db, save, 5000]}}",
  "{shutdown, a, b}",
])("%s is a failure", (reason) => expect(failureOf(reason)).toMatchObject({ kind: "exit shutdown" }));
