import { inspect } from "node:util";
import { raise } from "@isthmus/core";
import { atom as bareAtom, parseTerm, type Term, tuple as termTuple } from "@isthmus/etf";
import * as fc from "fast-check";
import * as v from "valibot";
import { expect, it } from "vitest";
import { atom, charlist, fromTerm, keyword, ok, stringKeys, struct, toTerm, tuple } from "../src/index.ts";
import { startFake } from "./cluster.ts";

const SECRET = /hunter2|987654|104, ?117, ?110/;
const caught = (promise) =>
  promise.then(
    () => expect.unreachable("it succeeded"),
    (error) => error,
  );
const shown = (error) =>
  [error.message, error.stack, JSON.stringify(error), inspect(error, { depth: null, showHidden: true })].join(
    "\n",
  );
const elixir = (source: string) => parseTerm(source, { syntax: "elixir" });

const { secrets } = fc.letrec((tie) => ({
  secrets: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom<unknown>(
      "hunter2",
      987654,
      987654.5,
      987654n * 10n ** 20n,
      Buffer.from("hunter2"),
      charlist("hunter2"),
    ),
    fc.array(tie("secrets"), { minLength: 1, maxLength: 2 }),
    tie("secrets").map((one) => tuple(atom("tag"), one)),
    tie("secrets").map((one) => keyword({ password: one })),
    tie("secrets").map((one) => struct("MyApp.User", { password: one })),
    tie("secrets").map((one) => new Map([["hunter2", one]])),
  ),
}));

it("no error shows a string or a number that was sent or echoed, but its context has them", async () => {
  const { fake, open } = await startFake();
  const frame = (args: Term[]) => termTuple(bareAtom("Elixir.Accounts"), bareAtom("login"), args, []);
  fake.processes.expose({
    "accounts:match/1": (value) => raise("error", termTuple(bareAtom("badmatch"), value as Term)),
    "accounts:throw/1": (value) => raise("throw", value as Term),
    "accounts:reply/1": (value) => termTuple(bareAtom("error"), value as Term),
  });
  fake.serve("accounts", {
    call: (request) => raise("exit", termTuple(bareAtom("function_clause"), [frame([request])])),
  });
  const shop = await open();
  const property = fc.property(secrets, async (value) => {
    const errors = await Promise.all([
      caught(shop.call("accounts", "match", [value])),
      caught(shop.call("accounts", "throw", [value])),
      caught(shop.call("accounts", "missing", [value])),
      caught(shop.call("accounts", "reply", [value]).then(ok)),
      caught(shop.server("accounts").call("login", value)),
      caught(shop.node.processes.rpc(fake.name, "accounts", "throw", [toTerm(value)])),
    ]);
    for (const error of errors) expect(shown(error)).not.toMatch(SECRET);
    expect(fromTerm(errors[1].context.reason)).toEqual(fromTerm(toTerm(value), "elixir"));
  });
  await fc.assert(property, { seed: 39, numRuns: 40 });
});

it("an error keeps atoms, struct names and an exception's own text, and an option shows the values", async () => {
  const { fake, open } = await startFake();
  fake.processes.expose({
    "accounts:login/1": () => {
      throw new Error("the database is down");
    },
    "accounts:reply/1": (value) => termTuple(bareAtom("error"), value as Term),
  });
  const user = struct("MyApp.User", { role: atom("admin"), password: "hunter2", pin: 987654 });
  const safe = await caught((await open()).call("accounts", "login", [user]));
  expect(safe.message).toContain("the database is down");
  expect(safe.message).toContain("[%MyApp.User{role: :admin, password: <string>, pin: <integer>}]");
  const verbose = await open({ showValuesInErrors: true });
  for (const name of ["login", "reply"])
    expect((await caught(verbose.call("accounts", name, [user]).then(ok))).message).toContain(
      'password: "hunter2", pin: 987654',
    );
});

it("schema errors and conversion errors name the path but not the value", async () => {
  const { fake, open } = await startFake();
  fake.serve("accounts", { call: () => 1 });
  const args = v.tuple([
    v.object({
      email: v.pipe(v.string(), v.toUpperCase(), v.toLowerCase(), v.email()),
      name: v.pipe(
        v.string(),
        v.check(
          () => false,
          ({ input }) => `${input} is taken`,
        ),
      ),
    }),
  ]);
  const accounts = (await open()).server("accounts", { messages: { add: { args } } });
  const mismatch = await caught(accounts.call("add", { email: "HUNTER2", name: "hunter2" }));
  expect(mismatch.message).toContain("0.email: Invalid email: Received <string>; 0.name: <string> is taken");
  expect(mismatch.context.issues).toHaveLength(2);
  const invalid = await caught(accounts.call(stringKeys({ pin: 987654e20 }) as object));
  expect(invalid.message).toMatch(/^pin: /);
  const date = await caught((async () => struct("Date", "hunter2"))());
  for (const error of [mismatch, invalid, date]) expect(shown(error)).not.toMatch(/hunter2|9\.?87654/i);
});

it("the errors of a changeset are shown, also nested ones and in a failed Multi", () => {
  const changeset = (errors: string, changes: string) =>
    `%{__struct__: Ecto.Changeset, data: %{id: nil}, params: %{"password" => "hunter2"}, changes: %{${changes}}, errors: [${errors}]}`;
  const line = changeset(`count: {"must be greater than %{number}", [number: 0]}`, "");
  const user = changeset(
    `email: {"can't be blank", []}`,
    `password: "hunter2", lines: [${changeset("", "")}, ${line}]`,
  );
  const errors = "(email can't be blank; lines[1].count must be greater than 0)";
  expect(() => ok(fromTerm(elixir(`{:error, ${user}}`)))).toThrow(`{:error, %Ecto.Changeset{...}} ${errors}`);
  expect(() => ok(fromTerm(elixir(`{:error, :user, ${user}, %{}}`)))).toThrow(
    `{:error, :user, %Ecto.Changeset{...}, %{}} ${errors}`,
  );
});

it("ok() throws for every tuple that starts with :error, however it is given", async () => {
  const property = fc.property(fc.array(fc.integer(), { maxLength: 4 }), async (rest) => {
    const term = termTuple(bareAtom("error"), ...rest);
    for (const reply of [
      term,
      fromTerm(term),
      tuple(atom("error"), ...rest),
      Promise.resolve(fromTerm(term)),
    ]) {
      const { code, context } = await caught((async () => ok(reply))());
      expect([code, context.reason]).toEqual(["ERROR_REPLY", rest.length > 1 ? rest : rest[0]]);
    }
    expect(ok(fromTerm([bareAtom("error"), ...rest]))).toEqual(["error", ...rest]);
  });
  await fc.assert(property, { seed: 39, numRuns: 30 });
});
