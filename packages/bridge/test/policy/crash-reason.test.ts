import {
  atom,
  ImproperList,
  inspectTerm,
  Pid,
  Reference,
  type Term,
  TermMap,
  TermWriter,
  type Tuple,
  tuple,
} from "@isthmus/etf";
import { describe, expect, it } from "vitest";
import { keepKindOfCrash } from "../../src/policy/answers.ts";
import { copied, termOf } from "./written-terms.ts";

const pid = new Pid(atom("a1@h"), 90, 0, 5);
const stack = [
  tuple(atom("vault"), atom("open"), [pid, Buffer.from("secret")], [tuple(atom("line"), 7)]),
  tuple(atom("gen_server"), atom("try_handle_call"), 4, []),
];
const call = tuple(atom("gen_server"), atom("call"), [pid, tuple(atom("open"), 1)]);

function written(term: Term): Buffer {
  const out = new TermWriter();
  out.term(term);
  return out.take();
}

function cleaned(term: Term, hasUntrustedEnd = false): Buffer {
  const copy = copied(term);
  keepKindOfCrash(copy, { untrusted: undefined, hasUntrustedEnd });
  return copy.out.take();
}

describe("the reason of a crash", () => {
  it("is reduced to its kind", () => {
    const state = [tuple(atom("card"), Buffer.from("secret"))];
    const crash = tuple(tuple(atom("badmatch"), state), stack);
    for (const [reason, kind] of [
      [tuple(atom("function_clause"), stack), "function_clause"],
      [crash, "badmatch"],
      [tuple(tuple(atom("badkey"), 1, state), stack), "badkey"],
      [tuple(atom("noproc"), call), "noproc"],
      [tuple(crash, call), "badmatch"],
      [tuple(atom("bad_return_value"), state), "bad_return_value"],
      [tuple(atom("EXIT"), crash), "EXIT"],
      [tuple(atom("shutdown"), tuple(atom("failed_to_start_child"), atom("x"), crash)), "shutdown"],
      [tuple(new TermMap([[atom("__exception__"), atom("true")]]), stack), "error"],
    ] as const)
      expect(cleaned(reason), inspectTerm(reason)).toEqual(written(tuple(atom(kind), [])));
  });

  it("stays the same for a deliberate exit", () => {
    for (const reason of [
      atom("normal"),
      atom("shutdown"),
      "text",
      [],
      tuple(),
      pid,
      tuple(atom("shutdown"), tuple(atom("moved"), pid)),
      termOf("{shutdown, {bad_request, 7}}"),
      tuple(atom("orders"), [1, 2, 3]),
      tuple(atom("orders"), new ImproperList([1], 2)),
      tuple(atom("orders"), tuple(1, 2, 3)),
      // the result of a function that erpc has called
      tuple(new Reference(atom("a1@h"), 5, [1, 2, 3]), atom("return"), stack),
    ])
      expect(cleaned(reason), inspectTerm(reason)).toEqual(written(reason));
  });

  it.each([
    ["{shutdown, {won, alice, [3, 5]}}", "shutdown"],
    ["{shutdown, {error, validation, [{name, blank}]}}", "shutdown"],
    ["{shutdown, [#{last => {'Elixir.Shop.Game', move, \"e4\"}}]}", "shutdown"],
    ["{shutdown, {score, alice, 3, 5}}", "shutdown"],
    ["{shutdown, {won, alice, [bob]}}", "shutdown"],
    ["{badge_expired, 7}", "badge_expired"],
    ["{bad_request, [{email, blank}]}", "bad_request"],
    ["{badrpc, nodedown}", "badrpc"],
    ["{upstream, ledger, {badrpc, nodedown}}", "upstream"],
  ])("is not seen in %s, unless a cluster is untrusted", (text, kind) => {
    expect(cleaned(termOf(text))).toEqual(written(termOf(text)));
    expect(cleaned(termOf(text), true)).toEqual(written(tuple(atom(kind), [])));
  });

  it.each([
    ...[
      "gen_server",
      "gen_statem",
      "ets",
      "ssl_gen_statem",
      "'Elixir.GenServer'",
      "'Elixir.Task.Supervised'",
    ].map((module) => `{shutdown, {timeout, {${module}, call, [secret]}}}`),
    "{shutdown, {oops, [{vault, open, [secret], []}]}}",
    "{shutdown, {oops, [{vault, open, 1, [{line, 7}]}]}}",
    "{shutdown, {badkey, card, [secret]}}",
    "{shutdown, {bad_return, {vault, init, [secret]}}}",
    "{shutdown, [{card, visa, [secret]}, {badmatch, 1}]}",
    "{shutdown, {failed_to_start_child, vault, [secret]}}",
    "{shutdown, {won, alice, [{gen_server, call, [secret]}]}}",
    "{shutdown, {won, alice, [3]}, secret}",
    "{timeout, {vault, open, [secret]}}",
    "{shutdown, {gen_server2, call, [vault, {open, secret}, infinity]}}",
    "{shutdown, {failed_to_start_child, vault, {bad_return_value, secret}}}",
    "{shutdown, {bad_call, secret}}",
    "{upstream, ledger, {badrpc, {'EXIT', {{badmatch, secret}, []}}}}",
    "{bad_request, [{vault, open, [secret], []}]}",
    "{oops, [{vault, open, 1000, [secret]}]}",
    "{shutdown, {badmatch, secret}}",
    "{error, [{bad_return_from_init, secret}]}",
    ..."bad_action bad_info badmatch badarg badrecord badstruct badbool badcall"
      .split(" ")
      .map((tag) => `{${tag}, secret}`),
  ])("is seen in %s", (text) => {
    const [kind] = termOf(text) as Tuple;
    expect(cleaned(termOf(text))).toEqual(written(tuple(kind!, [])));
  });

  it.each([
    pid,
    ...["'Elixir.Billing.Repo'", "tenants", "{via, 'Elixir.Registry', tenant}", "{pool, 'a1@h'}"].map(termOf),
  ])("is seen in a library's failed call to %s", (pool) => {
    const options = [tuple(atom("cast_params"), [Buffer.from("secret")])];
    const checkout = tuple(atom("Elixir.DBConnection.Holder"), atom("checkout"), [pool, options]);
    expect(cleaned(tuple(atom("shutdown"), checkout))).toEqual(written(tuple(atom("shutdown"), [])));
  });

  it("is searched within a limit", () => {
    const long = tuple(
      atom("orders"),
      Array.from({ length: 200_000 }, () => 1000),
    );
    expect(cleaned(long)).toEqual(written(tuple(atom("orders"), [])));
  });
});
