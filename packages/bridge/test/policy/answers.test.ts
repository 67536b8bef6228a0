// What becomes of failures and funs under the boundary.
import { atom, decode, ExportFun, encode, inspectTerm, type Term, tuple } from "@isthmus/etf";
import { describe, expect, it, vi } from "vitest";
import { modulePatterns } from "../../src/plan/grants.ts";
import { buildFailure, judgeAnswer, replaceFuns } from "../../src/policy/answers.ts";
import { MAX_SEARCHED_DEPTH } from "../../src/policy/canonical-term.ts";
import { copied, termOf } from "./written-terms.ts";

const exportOf = (module: string, name: string) => new ExportFun(atom(module), atom(name), 1);
const TERMS = {
  ecto: exportOf("Elixir.Ecto.Type", "empty_trimmed_string?"),
  ecto_later: exportOf("Elixir.Ecto.Type", "empty_trimmed?"),
  ecto_other: exportOf("Elixir.Ecto.Type", "cast"),
  not_ecto: exportOf("os", "empty_trimmed?"),
  removed: tuple(atom("removed_fun"), 1),
  removed_lambda: tuple(atom("removed_fun"), 0),
  deep: Array.from({ length: MAX_SEARCHED_DEPTH }).reduce<Term>((inner) => tuple(inner), 1),
};
const exception = (name: string, message = "secret") =>
  `#{'__struct__' => 'Elixir.${name}', '__exception__' => true, message => <<"${message}">>}`;
const STACK = `[{'Elixir.Carts', add, [secret, lambda], [{file, "a"}, {line, 7}]}, {m, f, 1, []}]`;
const [KEY_ERROR, BUILT] = [exception("KeyError"), exception("RuntimeError", "KeyError")];
const shown = (text: string) => inspectTerm(termOf(text, TERMS));

function cross(text: string, facts: object = {}) {
  const body = copied(termOf(text, TERMS));
  const answer = {
    body,
    position: "reason",
    callee: "function",
    isFromBridge: false,
    allowsFuns: () => false,
    exceptions: () => modulePatterns(["Listed"]),
    ...facts,
  };
  const failure = buildFailure(answer);
  const denial = judgeAnswer(answer);
  return { failure, denial, arrives: inspectTerm(decode(Buffer.concat([Buffer.of(131), body.out.take()]))) };
}

describe("a function's failure", () => {
  const ERRORS = [
    ["function_clause", "function_clause"],
    ["{badmatch, secret}", "badmatch"],
    ["{{own, secret}, 1}", "own"],
    ['<<"secret">>', "error"],
    ["#{'__struct__' => 'Elixir.Listed'}", "error"],
    [KEY_ERROR, BUILT],
    // Elixir 1.20 treats a struct as an exception whatever the value of this field is.
    [KEY_ERROR.replace("=> true", "=> false"), BUILT],
    [exception("RuntimeError", "Secret"), exception("RuntimeError", "RuntimeError")],
    [exception("Listed"), exception("Listed")],
  ];
  const EXITS = [
    ["normal", "normal"],
    ["{shutdown, [closed]}", "{shutdown, [closed]}"],
    ["{bad_return_value, secret}", "{bad_return_value, []}"],
    [`{{function_clause, ${STACK}}, {gen_server, call, [pid, 1]}}`, "{function_clause, []}"],
    [`{shutdown, ${KEY_ERROR}}`, "{shutdown, []}"],
    ["{shutdown, {won, alice, [3]}}", "{shutdown, {won, alice, [3]}}"],
    [`{shutdown, {won, alice, [${KEY_ERROR}]}}`, "{shutdown, []}"],
    [KEY_ERROR, BUILT],
  ];
  const rex = (reason: string, label = "badrpc") => `{[alias|ref], {${label}, {'EXIT', ${reason}}}}`;
  const REPLY = { position: "reply" };

  it.each([
    ...ERRORS.map(([sent, built]) => [`{ref, error, ${sent}, ${STACK}}`, `{ref, error, ${built}, []}`, {}]),
    ...ERRORS.map(([sent, built]) => [rex(`{${sent}, ${STACK}}`), rex(`{${built}, []}`), REPLY]),
    ...EXITS.map(([sent, built]) => [`{ref, exit, ${sent}}`, `{ref, exit, ${built}}`, {}]),
    ...EXITS.map(([sent, built]) => [sent, built, {}]),
    ...EXITS.map(([sent, built]) => [rex(sent), rex(built), REPLY]),
    [`{ref, throw, ${exception("Listed")}}`, "{ref, error, nocatch, []}", {}],
    [rex("{{own, secret}, [{lambda, 256, []}]}"), rex("{own, []}"), REPLY],
    ["{{own, tag}, throw, secret}", "{{own, tag}, error, nocatch, []}", {}],
    ["{ref, throw, secret}", "{ref, error, nocatch, []}", { callee: "unknown" }],
    ["{ref, error, {erpc, secret}}", "{ref, error, erpc, []}", {}],
    [`{ref, return, 1, ${STACK}}`, "{error, []}", {}],
    [rex("{{own, secret}, []}", "'$badrpc'"), rex("{own, []}"), { ...REPLY, callee: "server" }],
  ])("%s becomes %s, which a second bridge keeps", (sent, built, facts) => {
    expect(cross(sent, facts).arrives).toBe(shown(built));
    expect(cross(built, { ...facts, isFromBridge: true }).arrives).toBe(shown(built));
  });

  it("is built even if it is too large to read", () => {
    expect(cross(`{ref, error, {badmatch, huge}, ${STACK}}`).arrives).toBe(
      shown("{ref, error, badmatch, []}"),
    );
  });

  it("keeps no message that another bridge has let through", () => {
    expect(cross(exception("RuntimeError", "A secret"), { isFromBridge: true }).arrives).toBe(
      shown(exception("RuntimeError", "RuntimeError")),
    );
    expect(cross(exception("KeyError", "Secret"), { isFromBridge: true }).arrives).toBe(shown(BUILT));
  });

  it.each([
    [`{ref, return, {${KEY_ERROR}, [{m, f, 1, []}]}}`, {}],
    ["{own, throw, 1}", { callee: "server" }],
    [rex(KEY_ERROR), { ...REPLY, callee: "server" }],
    [rex(KEY_ERROR, "other"), REPLY],
    ["{ref, {badrpc, {other, {badmatch, 1}}}}", REPLY],
  ])("is not seen in %s", (text, facts) => {
    expect(cross(text, facts)).toEqual({ arrives: shown(text) });
  });

  it.each([
    [`{ref, error, ${KEY_ERROR}, ${STACK}}`, "error KeyError", "Carts:add/2, line 7"],
    ["{ref, error, {badmatch, {a, b, 1, []}}, [{m, f, 1, []}]}", "error badmatch", "m:f/1"],
    [`{ref, exit, {{badarg, ${STACK}}, 1}}`, "exit badarg", "Carts:add/2, line 7"],
    ["{ref, exit, {declined, {order, alice, 7, []}}}", "exit declined", undefined],
    [`{ref, throw, ${STACK}}`, "throw nocatch", undefined],
    ["{timeout, {m, f, []}}", "exit timeout", undefined],
  ])("%s is logged without its values", (text, kind, at) => {
    const { reduced: _, ...logged } = cross(text).failure;
    expect(logged).toEqual({ kind, at });
  });
});

describe("a fun in an answer", () => {
  const reply = (text: string, facts = {}) =>
    cross(`{ref, ${text}}`, { position: "reply", ...facts }).arrives;

  it("becomes a placeholder, unless it is Ecto's default or a rule allows it", () => {
    expect(reply("[ecto, export, #{a => {lambda}}, ecto_later, ecto_other | not_ecto]")).toBe(
      shown("{ref, [ecto, removed, #{a => {removed_lambda}}, ecto_later, removed | removed]}"),
    );
    expect(reply("export", { allowsFuns: () => true })).toBe(shown("{ref, export}"));
    expect(reply("ecto", { untrusted: { atoms: new Set(), structs: [], maxBytes: 1000 } })).toBe(
      shown("{ref, removed}"),
    );
  });

  const numbered = (number: number, arity = 1) => `{removed_fun, ${arity}, ${number}}`;

  it("gets a placeholder of its own inside a key", () => {
    expect(reply("#{{export} => lambda, {lambda} => 2, {ecto} => 3}")).toBe(
      shown(`{ref, #{{${numbered(1)}} => removed_lambda, {${numbered(2, 0)}} => 2, {ecto} => 3}}`),
    );
    expect(reply("#{#{on_cast => export} => 1, #{on_cast => nil} => 2}")).toBe(
      shown(`{ref, #{#{on_cast => ${numbered(1)}} => 1, #{on_cast => nil} => 2}}`),
    );
  });

  it("never gets a placeholder that another key imitates", () => {
    expect(reply(`#{${numbered(1)} => 1, export => 2, removed => 3, ${numbered(2)} => 4}`)).toBe(
      shown(`{ref, #{${numbered(1)} => 1, ${numbered(3)} => 2, removed => 3, ${numbered(2)} => 4}}`),
    );
  });

  it("is replaced in a key without a search through the large binaries for each other key", () => {
    const fields = Array.from({ length: 200 }, (_, i) => `<<"${i}">> => ${i}`);
    const text = `{ref, #{export => 1, ${fields.join(", ")}, file => document, ${numbered(1)} => 2}}`;
    const body = copied(termOf(text, { document: Buffer.alloc(32 * 1024) }));
    const searches = vi.spyOn(body.out, "indexOf");

    replaceFuns({ body, allowsFuns: () => false } as never);
    expect(searches.mock.calls.length).toBeLessThan(20);
    expect(Buffer.from(body.out.take()).includes(encode(termOf(numbered(2))).subarray(1))).toBe(true);
  });

  it("gets the answer denied inside an untrusted cluster's key, or beside too many levels", () => {
    const untrusted = { atoms: new Set(), structs: [], maxBytes: 1000 };
    expect(() => reply("#{{export} => 1}", { untrusted })).toThrow("inside a map's key");
    expect(() => reply("{export, deep}")).toThrow("too large");
    expect(() => reply("deep")).not.toThrow();
  });
});

it.each([
  ["{erpc, timeout}", "timeout", "unavailable"],
  ["{erpc, badarg}", "badarg", "erpc"],
  ["{exception, unavailable, []}", "unavailable", "unavailable"],
  ["{exception, timeout, []}", "timeout", "exception"],
  ["{exception, undef, []}", "undef", "exception"],
  ["{exception, {exception, {badmatch, secret}, []}, []}", "badmatch", "exception"],
  [`{exception, ${KEY_ERROR}, []}`, "KeyError", "exception"],
  [`{exception, ${BUILT}, []}`, "KeyError", "exception"],
  [`{exception, ${exception("RuntimeError", "Secret")}, []}`, "RuntimeError", "exception"],
])("only the log learns the kind of the nested failure %s", (reason, logged, crossing) => {
  const { failure, arrives } = cross(`{ref, error, ${reason}, []}`);
  expect(failure.kind).toBe(`error ${logged} in a nested call`);
  expect(arrives).toBe(shown(`{ref, error, ${crossing}, []}`));
});

it("the name of an exception cannot forge a line in the caller's log", () => {
  expect(cross(`{ref, error, ${exception("A\\nB")}, []}`).arrives).toContain("A?B");
});

it.each([
  ["timeout", "timeout"],
  ["{not_started, no_bridge}", "no_bridge"],
  [`{failed, ${BUILT}}`, "KeyError"],
])("the log names the reason %s of a raised error of try_call", (reason, logged) => {
  const error = `#{'__struct__' => 'Elixir.Isthmus.Pool.Error', '__exception__' => true, reason => ${reason}}`;
  expect(cross(`{ref, error, ${error}, []}`).failure.kind).toBe(`error ${logged} in a nested call`);
});

it.each([
  ["#{on_cast => lambda, prepare => [lambda]}", "#{on_cast => nil, prepare => [removed_lambda]}"],
  ["#{lines => [#{on_cast => not_ecto}]}", "#{lines => [#{on_cast => nil}]}"],
  ["#{on_cast => [lambda]}", "#{on_cast => [removed_lambda]}"],
  ["{on_cast, lambda}", "{on_cast, removed_lambda}"],
])("only a map's on_cast becomes nil in %s", (sent, expected) => {
  expect(cross(`{ref, return, ${sent}}`).arrives).toBe(shown(`{ref, return, ${expected}}`));
});

it("an untrusted cluster's on_cast is like any other fun", () => {
  const body = copied(termOf("#{on_cast => lambda}", TERMS));
  replaceFuns({ body, untrusted: {}, allowsFuns: () => false });
  expect(Buffer.from(body.out.take()).toString()).toContain("removed_fun");
});
