// The boundary's decisions, each next to the nearest input that must be decided differently.
import {
  atom,
  ExportFun,
  equals,
  NativeRecord,
  Port,
  type Term,
  TermMap,
  TermWriter,
  tuple,
} from "@isthmus/etf";
import { describe, expect, it } from "vitest";
import { modulePatterns } from "../../src/plan/grants.ts";
import { bitsOf } from "../../src/plan/rule.ts";
import { MAX_SEARCHED_DEPTH, MAX_SEARCHED_TERMS, TAG } from "../../src/policy/canonical-term.ts";
import { readForm } from "../../src/policy/form.ts";
import { OPERATION } from "../../src/policy/operation.ts";
import { judgeStrictly } from "../../src/policy/strict.ts";
import { ALIAS, PID, REF, written } from "./written-terms.ts";

const { CALL, CAST, EXIT, INFO, IO, REPLY, SPAWN, SYSTEM } = OPERATION;
const exportOf = (module: string, name: string) => new ExportFun(atom(module), atom(name), 1);
const TERMS: Record<string, Term> = {
  ecto: exportOf("Elixir.Ecto.Type", "empty_trimmed_string?"),
  ecto_later: new ExportFun(atom("Elixir.Ecto.Type"), atom("empty_trimmed?"), 2),
  port: new Port(atom("a1@h"), 1n, 5),
  record: new NativeRecord(atom("shapes"), atom("point"), [atom("x")], [1], { exported: true }),
};
const struct = (name: string, fields = "") => `#{'__struct__' => 'Elixir.${name}'${fields && `, ${fields}`}}`;

const grant = (operations: string[], { structs = [], ...more } = {}) => ({
  id: "entry",
  isRule: false,
  funs: false,
  operations: bitsOf(operations),
  structs: modulePatterns(structs),
  ...more,
});
const nested = (depth: number, wrap: (inner: Term) => Term): Term =>
  depth === 0 ? 1 : wrap(nested(depth - 1, wrap));
const CASTS = grant(["cast"]);

/**
 * Judges a message. With `operation`, it is the arguments of a function call or an exit reason, and has no
 * form unless one is given.
 */
function judge(text: string, grants: object[], signal: object = {}, terms = TERMS) {
  const body = written(text, terms);
  return judgeStrictly({
    operation: undefined,
    form: "operation" in signal ? undefined : readForm(body),
    body,
    grants: () => grants,
    isSenders: ({ node }) => node === PID.node,
    takeAnswer: () => "no call",
    isStreaming: () => false,
    ...signal,
  });
}

describe("the form of a message", () => {
  const PLAIN = { operation: INFO };
  const UNRECOGNIZED = { operation: SPAWN };
  const request = (
    operation: number,
    tag: object = { ref: REF, shape: "ref" },
    alias?: Term,
    name = "a",
  ) => ({
    operation,
    request: { caller: PID, tag, stream: alias && { alias, count: 1 }, name: atom(name) },
  });
  const TAGS = [
    ["ref", { ref: REF, shape: "ref" }],
    ["{ref, 'n@h'}", { ref: REF, shape: atom("n@h") }],
    ["[alias|ref]", { ref: REF, alias: REF, shape: "alias" }],
    ["[[alias|alias_ref]|ref]", { ref: REF, alias: ALIAS, shape: "nested" }],
  ] as const;
  const NOT_TAGS =
    "a|pid|{ref}|{ref, 1}|{pid, a}|{ref, a, b}|[alias]|[alias, ref]|[[alias], ref]|#{alias => ref}"
      .split("|")
      .concat(
        "[other|ref] [alias|pid] [alias|a] [alias,a|ref] [[other|ref]|ref] [[alias|ref]|a] [[alias|a]|ref]".split(
          " ",
        ),
      );

  it.each(TAGS)("has the tag %s in a call and in its answer", (text, tag) => {
    expect(readForm(written(`{'$gen_call', {pid, ${text}}, a}`))).toEqual(request(CALL, tag));
    expect(readForm(written(`{${text}, a}`))).toEqual({ operation: REPLY, answer: tag });
    const stream = `{'$gen_call', {pid, ${text}}, {'$stream', alias_ref, 1, a}}`;
    expect(readForm(written(stream))).toEqual(request(CALL, tag, ALIAS));
  });

  it.each(NOT_TAGS)("has no tag %s", (text) => {
    expect(readForm(written(`{'$gen_call', {pid, ${text}}, a}`))).toEqual(UNRECOGNIZED);
    expect(readForm(written(`{${text}, a}`))).toEqual(PLAIN);
  });

  it.each<[string, object]>([
    ...["a", "ref", "[ref, a]", "{}", "{a, b}", "{a, from, b}", "{ref}", "{ref, a, b}", "{1, from, a}"].map(
      (text) => [text, PLAIN],
    ),
    ["'$gen_call'", PLAIN],
    ["{system, from, a}", request(SYSTEM)],
    ["{system, a, b}", { operation: SYSTEM, isUnaddressed: true }],
    ["{system, from}", PLAIN],
    ...["{ref, ref}", "{a, ref}", "{pid, ref, a}", "pid"].map((from) => [
      `{'$gen_call', ${from}, a}`,
      UNRECOGNIZED,
    ]),
    ["{'$gen_call', from, a, b}", UNRECOGNIZED],
    ["{'$gen_call', from, {'$stream', pid, 1, a}}", UNRECOGNIZED],
    ["{'$gen_call', from, {'$stream', alias_ref, 1}}", request(CALL, undefined, undefined, "$stream")],
    ["{'$gen_call', from, {other, alias_ref, 1, a}}", request(CALL, undefined, undefined, "other")],
    ["{'$gen_cast', a}", { operation: CAST }],
    ["{'$gen_cast', a, b}", UNRECOGNIZED],
    ["{'$gen_event', a}", UNRECOGNIZED],
    ...["producer", "consumer"].map((stage) => [`{'$gen_${stage}', from, a}`, { ...PLAIN, stage: PID }]),
    ...["from", "{ref, ref}, a", "{pid, a}, a", "{pid, ref, a}, a"].map((rest) => [
      `{'$gen_producer', ${rest}}`,
      UNRECOGNIZED,
    ]),
    ["{'EXIT', pid, a}", { operation: EXIT }],
    ["{'DOWN', ref, process, pid, a}", { operation: EXIT }],
    ...["{'EXIT', pid}", "{'DOWN', pid, a}", "{a, ref, process, pid, a}"].map((text) => [text, PLAIN]),
    ["{forward_to_local, a, b, c}", { ...PLAIN, isBroadcast: true }],
    ["{forward_to_local, a, b}", PLAIN],
    ["{rex, a}", { operation: REPLY, answer: "rex" }],
    ["{rex, a, b}", PLAIN],
    [
      "{io_request, pid, ref, a}",
      { operation: IO, request: { caller: PID, tag: { ref: REF, shape: "io" } } },
    ],
    ["{io_request, pid, a, b}", { operation: IO, request: { caller: PID } }],
    ["{io_request, rex, ref, a}", UNRECOGNIZED],
    ["{io_request, ref, ref, a}", UNRECOGNIZED],
    ...["{io_request, pid, ref}", "{a, pid, ref, b}"].map((text) => [text, PLAIN]),
    ["{io_reply, ref, a}", { operation: REPLY, answer: { ref: REF, shape: "io" } }],
    ...["{io_reply, ref}", "{a, ref, 1}", "{'$more', ref, a}", "{'$more', ref, 1, 2}"].map((text) => [
      text,
      PLAIN,
    ]),
    ...["1", "1000"].map((count) => [
      `{'$more', ref, ${count}}`,
      { ...PLAIN, more: { alias: REF, count: Number(count) } },
    ]),
    ["{pid, from, a}", { ...request(CALL), isPlain: true }],
    ["{pid, {a, b}, c}", { operation: CALL, isPlain: true }],
    ["{pid, from, {'$stream', pid, 1, a}}", UNRECOGNIZED],
    ["{file_request, pid, ref, a}", { operation: IO, request: { caller: PID } }],
    ...["{io_reply, pid, a}", "{file_reply, ref, a}"].map((text) => [
      text,
      { operation: REPLY, isPlain: true },
    ]),
    ...["{nodedown, a}", "{nodeup, a, []}"].map((text) => [text, { operation: EXIT }]),
    ...["{nodedown}", "{nodeup, a, b, c}", "{file_reply, ref}"].map((text) => [text, PLAIN]),
    ...["{pid, a, b}", "{pid, from}", "{pid, from, a, b}"].map((text) => [text, PLAIN]),
  ])("%s", (text, form) => {
    expect(readForm(written(text))).toEqual(form);
  });

  it("is a reply at an alias, but still a plain message", () => {
    expect(readForm(written("a"), "alias")).toEqual({ operation: REPLY, isPlain: true });
    expect(readForm(written("{'$gen_cast', a}"), "alias")).toEqual({ operation: CAST });
  });

  it("is data to a subscriber unless it names a real caller", () => {
    for (const text of ["{rex, a}", "{pid, {a, b}, c}"])
      expect(readForm(written(text), "subscriber")).toEqual(PLAIN);
  });

  it("is a request without a tag only for rex", () => {
    expect(readForm(written("{pid, a}"), "rex")).toEqual({ ...PLAIN, request: { caller: PID } });
    expect(readForm(written("{pid, a, b}"), "rex")).toEqual(PLAIN);
  });
});

describe("a request", () => {
  it("needs a grant for its operation", () => {
    expect(judge("{'$gen_cast', a}", [grant(["call"]), CASTS])).toBeUndefined();
    expect(judge("a", [CASTS, grant(["reply"])])).toEqual({ what: "operation", operation: INFO });
    expect(judge("a", [])).toEqual({ what: "operation", operation: INFO });
    const link = { operation: OPERATION.LINK, body: undefined };
    expect(judge("a", [grant(["link"])], link)).toBeUndefined();
    expect(judge("a", [CASTS], link)).toEqual({ what: "operation", operation: OPERATION.LINK });
  });

  it.each([
    "{foreign_pid, ref}, a",
    "{pid, foreign_ref}, a",
    "{pid, [[alias|foreign_ref]|ref]}, a",
    "from, {'$stream', foreign_ref, 1, a}",
  ])("is denied if an answer would go to another cluster: %s", (rest) => {
    expect(judge(`{'$gen_call', ${rest}}`, [grant(["call"])])).toEqual({ what: "address" });
    expect(judge(`{'$gen_call', ${rest.replace("foreign_", "")}}`, [grant(["call"])])).toBeUndefined();
  });

  it("whose reply address cannot be read needs spawn, and never runs a function", () => {
    const text = "{'$gen_call', a, b}";
    expect(judge(text, [grant(["call", "info"])])).toEqual({ what: "unrecognized" });
    expect(judge(text, [grant(["spawn"])])).toBeUndefined();
    expect(judge(text, [grant(["call"])], { operation: CALL, form: readForm(written(text), "rex") })).toEqual(
      {
        what: "address",
      },
    );
    expect(
      judge("{pid, {call, m, f, [], user}}", [grant(["call"])], {
        operation: CALL,
        form: readForm(written("{pid, a}"), "rex"),
      }),
    ).toBeUndefined();
  });

  const inCast = (text: string, grants: object[] = [CASTS]) => judge(`{'$gen_cast', ${text}}`, grants);
  const denied = (what: string, name?: string) => ({
    what,
    structs: what === "names" ? [name ?? ""] : undefined,
    operation: CAST,
    entry: "entry",
  });

  it.each([
    `[1, 1000, 1.5, 100000000000000000000, a, <<"b">>, <<1:3>>, "text", [a|b], pid, ref, port, #{a => {b}}]`,
    ..."Decimal MapSet Ecto.Association.NotLoaded Phoenix.Socket.Broadcast"
      .split(" ")
      .map((name) => struct(name)),
    ..."Date Time NaiveDateTime DateTime"
      .split(" ")
      .map((name) => struct(name, "calendar => 'Elixir.Calendar.ISO', day => 1")),
  ])("may contain %s", (text) => {
    expect(inCast(text)).toBeUndefined();
  });

  it.each([
    [struct("User", "name => a"), "Elixir.User"],
    [struct("User", "calendar => 'Elixir.Calendar.ISO'"), "Elixir.User"],
    [struct("Date"), "Elixir.Date"],
    [struct("Date", "calendar => os, other => 'Elixir.Calendar.ISO'"), "Elixir.Date"],
    [`[1, #{${struct("User")} => 1}]`, "Elixir.User"],
    [struct("MapSet", `map => [a|${struct("User")}]`), "Elixir.User"],
    ["#{'__struct__' => 1}", undefined],
    ["record", "shapes"],
  ])("may not contain %s unless the entry lists it", (text, name) => {
    expect(inCast(text)).toEqual(denied("names", name));
    const listing = grant(["cast"], { structs: ["Other", "User", "Date", ":shapes"] });
    expect(inCast(text, [listing])).toEqual(name === undefined ? denied("names") : undefined);
  });

  it("is denied with all its unlisted structs, up to a limit", () => {
    const names = Array.from({ length: 40 }, (_, at) => `User${at}`);
    const text = `[${["User0", ...names].map((name) => struct(name))}]`;
    expect(inCast(text)?.structs).toEqual(names.slice(0, 32).map((name) => `Elixir.${name}`));
  });

  it("of GenStage is a plain message, if its stage belongs to the sender", () => {
    expect(judge("{'$gen_consumer', {pid, foreign_ref}, []}", [grant(["info"])])).toBeUndefined();
    expect(judge("{'$gen_producer', {foreign_pid, ref}, a}", [grant(["info"])])).toEqual({ what: "address" });
  });

  it("may contain the structs of its own rule and of all routes, but not those of other rules", () => {
    const rule = (operation: string, name: string) => grant([operation], { isRule: true, structs: [name] });
    const grants = [rule("call", "Call"), rule("cast", "Cast"), grant(["call"], { structs: ["Route"] })];
    expect(["Call", "Cast", "Route"].map((name) => inCast(struct(name), grants)?.what)).toEqual([
      "names",
      undefined,
      undefined,
    ]);
  });

  it.each(["export", "lambda", "ecto", "ecto_later"])(
    "may contain the fun %s only with funs, and is read on after it",
    (fun) => {
      const withFuns = [grant(["cast"], { funs: true })];
      expect(inCast(fun)).toEqual(denied("fun"));
      expect(inCast(`{${fun}, a}`, withFuns)).toBeUndefined();
      expect(inCast(`{${fun}, ${struct("User")}}`, withFuns)).toEqual(denied("names", "Elixir.User"));
    },
  );

  it.each([
    ["tuples", (inner: Term) => tuple(inner)],
    ["the values of maps", (inner: Term) => new TermMap([[1, inner]])],
    ["the keys of maps", (inner: Term) => new TermMap([[inner, 1]])],
  ])("may be nested only so deeply in %s, if it has a struct", (_, wrap) => {
    const atDepth = (depth: number, beside = struct("Decimal")) =>
      judge(`{'$gen_cast', {deep, ${beside}}}`, [CASTS], {}, { deep: nested(depth, wrap) });
    expect(atDepth(MAX_SEARCHED_DEPTH - 2)).toBeUndefined();
    expect(atDepth(MAX_SEARCHED_DEPTH - 1)).toEqual(denied("size"));
    expect(atDepth(MAX_SEARCHED_DEPTH, "a")).toBeUndefined();
  });
});

describe("an answer", () => {
  const taken = (outcome: unknown) => ({ takeAnswer: () => outcome });

  it("needs no grant while its call is open, and needs reply or info otherwise", () => {
    expect(
      judge(`{ref, ${struct("User")}}`, [], taken({ body: { found: 0, out: written("a") } })),
    ).toBeUndefined();
    expect(judge("a", [], { ...taken({}), isStreaming: () => true })?.what).toBe("operation");
    expect(judge("{ref, a}", [CASTS])).toEqual({ what: "operation", operation: REPLY });
    for (const operation of ["reply", "info"])
      expect(judge("{ref, a}", [grant([operation])], taken("late"))).toBeUndefined();
  });

  it("that no call takes is denied for that reason, and not for its content", () => {
    for (const what of ["late", "misdirected"])
      for (const grants of [[], [grant(["info"])]])
        expect(judge(`{ref, ${struct("User")}}`, grants, taken(what))).toEqual({ what });
    expect(judge("{ref, a}", [grant(["info"])], taken("window"))).toEqual({ what: "window" });
  });
});

it("a reader may ask for more only while its stream is open", () => {
  const open = { isStreaming: (alias) => equals(alias, REF) };
  expect(judge("{'$more', ref, 1}", [], open)).toBeUndefined();
  expect(judge("{'$more', alias_ref, 1}", [], open)?.what).toBe("late");
});

it("an exit reason may contain any struct, but a message that imitates one and a function's arguments may not", () => {
  const all = [grant(["exit", "call"])];
  expect(judge(struct("Error"), all, { operation: EXIT })).toBeUndefined();
  expect(judge(`{'EXIT', pid, ${struct("Error")}}`, all)?.what).toBe("names");
  expect(judge(`[${struct("Error")}]`, all, { operation: CALL })?.what).toBe("names");
});

it("a broadcast is denied unless its receiver is a PubSub's worker", () => {
  const text = "{forward_to_local, <<\"orders:1\">>, a, 'Elixir.Phoenix.PubSub'}";
  expect(judge(text, [grant(["info", "spawn"])])).toEqual({ what: "pubsub" });
});

it("a call to an event manager needs info, because other servers take it for a plain message", () => {
  expect(judge("{pid, from, a}", [grant(["call"])])).toEqual({ what: "plain", operation: CALL });
  expect(judge("{pid, from, a}", [grant(["info"])])).toBeUndefined();
});

it("a term in an encoding that the copier never writes is denied", () => {
  const OLD_ATOM = Buffer.from([115, 1, 97]);
  const body = new TermWriter();
  body.copy(OLD_ATOM, 0, OLD_ATOM.length);
  expect(judge("a", [grant(["info"])], { body })?.what).toBe("size");
});

it("a request with too many terms is denied", () => {
  /** Writing this many terms one by one would take seconds. The list and its tail count too. */
  const withTerms = (count: number) => {
    const header = Buffer.from([TAG.LIST, 0, 0, 0, 0]);
    header.writeUInt32BE(count - 2, 1);
    const bytes = Buffer.concat([header, Buffer.alloc(count - 1, TAG.NIL)]);
    const body = new TermWriter({ attachBytes: Number.POSITIVE_INFINITY });
    body.copy(bytes, 0, bytes.length);
    return judge("a", [grant(["info"])], { body });
  };
  expect(withTerms(MAX_SEARCHED_TERMS)).toBeUndefined();
  expect(withTerms(MAX_SEARCHED_TERMS + 1)?.what).toBe("size");
});

describe.each([
  ["[ref, m, f, [1, {[]}] TAIL]", CALL],
  ['[ref, m, f, "ab" TAIL]', CALL],
  ["[m, f, [] TAIL]", CAST],
  ["[ref, m, f, [[a | b] TAIL]]", CALL],
  ["[m, f, [1 TAIL]]", CAST],
  ["{'$gen_call', {pid, [alias|ref]}, {call, m, f, [a TAIL], user}}", CALL],
  ["{'$gen_cast', {cast, m, f, [a TAIL], user}}", CAST],
  ["{pid, {call, m, f, [a TAIL], user}}", CALL],
])("the function call %s", (template, operation) => {
  it("enters only with a proper list", () => {
    const verdicts = ["", "| 0", "| {[]}"].map((tail) => {
      const text = template.replace("TAIL", tail);
      const form = text.startsWith("{") ? readForm(written(text), "rex") : undefined;
      return judge(text, [grant(["call", "cast"])], { operation, form })?.what;
    });
    expect(verdicts).toEqual([undefined, "malformed", "malformed"]);
  });
});
