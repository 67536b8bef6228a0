import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { startBeam } from "../../../../test/support/beam.ts";
import { elixirLibraries } from "../../../../test/support/elixir-beam.ts";
import { startEpmd } from "../../../../test/support/epmd.ts";
import { requireOtp } from "../../../../test/support/peers.ts";
import { Builds, CLUSTERS, findingsOf, route } from "./builds.ts";

/** The old spec, the new spec, and a part of the finding if there is one. */
type Change = [before: string, now: string, finding?: string];

const IN_ELIXIR: Record<string, Change> = {
  narrower: ["(integer()) :: :ok", "(pos_integer()) :: :ok", "breaks: argument 1 no longer accepts integer."],
  new_atom: [
    "(any()) :: {:error, :a}",
    "(any()) :: {:error, :a | :b}",
    "breaks: the result, at {:error, *}, may now be :b.",
  ],
  gained_field: [
    "(Billing.Order.t()) :: :ok",
    "(Billing.Order.t()) :: :ok",
    "at %Billing.Order{}, needs the new field :currency.",
  ],
  lost_field: ["(1) :: %{a: 1, b: 2}", "(1) :: %{a: 1}", "breaks: the result may now lack the field :b."],
  lost_option: ["(1) :: %{optional(:a) => 1}", "(1) :: %{}", "may now lack the field :a."],
  stream_value: [
    "(1) :: Isthmus.Stream.t(integer())",
    "(1) :: Isthmus.Stream.t(number())",
    "at stream[], may now be float.",
  ],
  now_a_stream: ["(1) :: map()", "(1) :: Isthmus.Stream.t(1)", "breaks: the result may now be stream(1)."],
  set_element: ["(MapSet.t(atom())) :: :ok", "(MapSet.t(:a)) :: :ok", "no longer accepts atom."],
  from_standard: [
    "(1) :: URI.t()",
    "(1) :: String.t()",
    "gap: the result has changed, and the values of URI.t()",
  ],
  to_standard: ["(0..65535) :: :ok", "(:inet.port_number()) :: :ok", "gap: argument 1 has changed"],
  inside_standard: ["(1) :: :queue.queue(id())", "(1) :: :queue.queue(id())", "gap: the result has changed"],
  signature: ["((1 -> 1)) :: :ok", "((1, 2 -> 1)) :: :ok", "gap: argument 1 has changed"],
  second_clause: ["(atom()) :: 1", "(atom()) :: 1; (:a) :: 2", "breaks: the result may now be 2."],
  same_standard: ["(1) :: URI.t() | nil", "(1) :: URI.t()"],
  alias_by_value: ["(Date.t()) :: String.t()", "(%Date{}) :: binary()"],
  new_field: ["(1) :: Billing.Order.t()", "(1) :: Billing.Order.t()"],
  optional_key: ["(%{a: 1}) :: :ok", "(%{optional(:b) => 2, a: 1}) :: :ok"],
  split_clause: ["(:a | :b) :: 1..2", "(:a) :: 1; (:b) :: 2; (:c) :: 3"],
  iodata: ["([binary()]) :: :ok", "(iodata()) :: :ok"],
  odd_names: ['(%{"a b": :"x, y) :: z", nil: :é}) :: Foo.Bar', '(%{"a b": atom(), nil: :é}) :: Foo.Bar'],
};

function elixirSource(at: number): string {
  const functions = Object.entries(IN_ELIXIR).map(
    ([name, specs]) =>
      `${specs[at]!.split("; ")
        .map((clause) => `@spec ${name}${clause}\n`)
        .join("")}def ${name}(_), do: :ok`,
  );
  return `
defmodule Billing.Order do
  defstruct [:cents${at ? ", currency: :eur" : ""}]
  @type t :: %__MODULE__{cents: pos_integer()}
end
defmodule Billing.Api do
  @type id :: ${at ? "binary()" : "integer()"}
  ${functions.join("\n")}
  def overridden(id), do: id
  defoverridable overridden: 1
  def overridden(id), do: super(id)
end`;
}

const IN_ERLANG: Record<string, [before: string, now: string, finding?: string]> = {
  longer: ["{id :: integer()}", "{id :: integer(), note}", "no longer accepts {"],
  swapped: ["{from :: atom(), to :: atom()}", "{to :: atom(), from :: atom()}", "has moved the field from."],
  retyped: ["{id = 1 :: integer()}", "{id = 1 :: 1..9}", "at {:retyped, ...}.id, no longer accepts integer."],
  renamed: [
    "{id :: integer(), next :: #renamed{id :: 1} | nil}",
    "{key :: integer(), next :: #renamed{key :: 1} | nil}",
  ],
};

function erlangSource(at: number): string {
  const forms = Object.entries(IN_ERLANG).map(
    ([name, fields]) => `-record(${name}, ${fields[at]}). -spec ${name}(#${name}{}) -> ok. ${name}(_) -> ok.`,
  );
  return `-module(ledger). -compile([export_all, nowarn_export_all]).\n${forms.join("\n")}`;
}

const SMALL = `-module(small). -export([get/1, put/1]).
-spec get(integer()) -> map(). get(_) -> #{}.
-spec put(post) -> ok. put(_) -> ok.`;

const UNCLEAR = `-module(unclear). -compile([export_all, nowarn_export_all]).
-type growing(A) :: nil | {growing([A]), growing({A})}.
-record(parcel, {way :: post | express, to :: 'Elixir.URI':t()}).
no_spec(_) -> ok.
-type price() :: {price, money:t()}.
-spec missing([price()]) -> ok. missing(_) -> ok.
-spec sized(<<_:8>>) -> ok. sized(_) -> ok.
-spec improper(maybe_improper_list(a, b)) -> ok. improper(_) -> ok.
-spec circular(A) -> ok when A :: [A]. circular(_) -> ok.
-spec grows(growing(a)) -> ok. grows(_) -> ok.
-spec send(#parcel{}) -> ok. send(_) -> ok.`;

const builds = new Builds();
const configure = (routes: string, more = "") =>
  builds.write("isthmus.yaml", `${CLUSTERS}routes:\n${routes}${more}`);
let small: string;
let unclear: string;

beforeAll(() => {
  small = builds.compile("small", "small.erl", SMALL);
  unclear = builds.compile("unclear", "unclear.erl", UNCLEAR);
});
beforeEach(() => rmSync(join(builds.folder, "billing.contract"), { force: true }));
afterAll(() => builds[Symbol.dispose]());

function record(ebin: string): string {
  expect(builds.contract(ebin, "--accept")).toMatchObject({ status: 0 });
  return builds.read("billing.contract");
}

it("names each break with its function and place, and passes each harmless change", () => {
  const [before, now] = [0, 1].map((at) => {
    builds.compile(`v${at}`, "api.ex", elixirSource(at));
    return builds.compile(`v${at}`, "ledger.erl", erlangSource(at));
  });
  configure(route('Billing.Api.*, "ledger:*"', "structs: [Billing.Order]"));
  const recorded = record(before!);
  expect(recorded).toContain("call Billing.Api.overridden/1 from shop");

  const { status, text } = builds.contract(now!);
  const findings = findingsOf(text);
  for (const [name, [, , finding]] of Object.entries({ ...IN_ELIXIR, ...IN_ERLANG }))
    expect.soft(findings.get(name)?.join("\n"), name).toEqual(finding && expect.stringContaining(finding));
  expect([status, builds.read("billing.contract")]).toEqual([1, recorded]);

  // The definitions of OTP's and Elixir's types do not get into the file, even where they can be read.
  expect(recorded).toContain("standard URI.t\n");
  expect(builds.contract(before!, "--check", "--lib", elixirLibraries(requireOtp().erl))).toMatchObject({
    status: 0,
  });

  record(now!);
  expect(builds.contract(now!, "--check")).toMatchObject({ status: 0 });
});

it("finds a change at the end of a thousand types that refer to each other", () => {
  const [before, now] = ["", ", extra := 1"].map((more, at) => {
    const types = Array.from(
      { length: 1000 },
      (_, i) =>
        `-type t${i}() :: #{next := t${(i + 1) % 1000}() | nil, others := [t${i >> 1}()]${i === 999 ? more : ""}}.`,
    );
    const source = `-module(deep). -export([f/1]). ${types.join("\n")} -spec f(t0()) -> t0(). f(T) -> T.`;
    return builds.compile(`deep${at}`, "deep.erl", source);
  });
  configure(route('"deep:f/1"'));
  record(before!);

  const findings = findingsOf(builds.contract(now!).text).get("f");
  expect(findings).toEqual([
    expect.stringContaining("argument 1, at deep.t999(), needs the new field :extra"),
  ]);
});

it("reads the same contract from a running node", async () => {
  const epmd = await startEpmd();
  onTestFinished(() => epmd.stop());
  const beam = await startBeam({
    name: "billing@127.0.0.1",
    cookie: "secret",
    epmdPort: epmd.port,
    args: ["-pa", small],
  });
  onTestFinished(() => beam.stop());
  builds.write("cookie", "secret");
  configure(route('"small:*"'));
  record(small);

  const access = ["--node", beam.node, "--cookie-file", "cookie", "--epmd-port", String(epmd.port)];
  expect(builds.contract("small", "--check", ...access)).toMatchObject({ status: 0 });
});

it("--check writes nothing, and fails for a file that is missing or out of date", () => {
  configure(route('"small:get/1"'));
  expect(builds.contract(small, "--check")).toEqual({
    status: 1,
    text: expect.stringContaining("There is no"),
  });
  const recorded = record(small);
  expect(builds.contract(small, "--check")).toEqual({
    status: 0,
    text: "No break in the specs of 1 of 1 functions.\nFunctions with only term() or map() for an argument or the result: 1.\n",
  });

  configure(route('"small:*"'));
  expect(builds.contract(small, "--check")).toEqual({
    status: 1,
    text: expect.stringContaining("out of date"),
  });
  expect(builds.read("billing.contract")).toBe(recorded);
  expect(builds.contract(small)).toEqual({
    status: 0,
    text: expect.stringContaining("Wrote billing.contract"),
  });
  expect(builds.read("billing.contract")).toContain("call small.put/1 from shop\n  (:post) :: :ok");
});

it("fails for each gap when it first appears, and counts it afterwards", () => {
  const stripped = join(builds.folder, "stripped");
  mkdirSync(stripped);
  builds.write("stripped/bare.beam", "FOR1\0\0\0\0BEAM");
  configure(route('"small:get/1"'));
  record(small);

  configure(
    route('"small:get/1", "small:gone/1", "unclear:*", "bare:f/1", "smal:get/1"') +
      route('"unclear:send/1"', "", "web"),
  );
  const run = (...flags: string[]) => builds.contract(small, unclear, stripped, ...flags);
  const { status, text } = run();
  const gaps = text.match(/(?<=^gap: ).*/gm);
  expect(status).toBe(1);
  expect(gaps).toEqual([
    "bare has no debug information.",
    "shop may not send %URI{} to unclear.send/1. List it under the route's structs.",
    "smal is in the bridge's file, but not among the sources.",
    "small:gone/1 is in the bridge's file, but not in the module.",
    "unclear.circular/1 cannot be compared where it has a constraint that contains itself, A.",
    "unclear.growing cannot be compared where it has arguments that grow without end.",
    "unclear.improper/1 cannot be compared where it has the type maybe_improper_list.",
    "unclear.no_spec/1 has no spec.",
    "unclear.price() uses money.t, which was not found. Pass its application with --lib.",
    "unclear.sized/1 cannot be compared where it has a sized binary.",
    "web may need atoms for URI.t in unclear.send/1. Pass its application with --lib.",
    "web may not send %URI{} to unclear.send/1. List it under the route's structs.",
    "web may not send :express to unclear.send/1. List it under clusters.web.atoms.",
    "web may not send :parcel to unclear.send/1. List it under clusters.web.atoms.",
  ]);

  expect(findingsOf(text).get("missing")).toEqual([expect.stringContaining("money.t")]);

  expect(run("--accept").status).toBe(0);
  expect(run("--check")).toEqual({
    status: 0,
    text: expect.stringContaining(`not checked: ${gaps!.length}.`),
  });
});

it("follows rpc rules, also one that takes a function or its casts away", () => {
  const allow = (more = "") =>
    `  - { action: allow, from: [shop], to: [billing], rpc: ["small:*"], nodes: ["billing*"], ${more} }\n`;
  builds.write("isthmus.yaml", `${CLUSTERS}policy:\n${allow()}`);
  record(small);

  builds.write(
    "isthmus.yaml",
    `${CLUSTERS}policy:\n  - { action: deny, rpc: ["small:get"] }\n${allow("operations: [call]")}`,
  );
  expect(Object.fromEntries(findingsOf(builds.contract(small).text))).toEqual({
    get: [expect.stringContaining("shop can no longer call")],
    put: [expect.stringContaining("shop can no longer cast")],
  });
});

it.each([
  ["shop", "billing", ""],
  ["billing", "shop", 'nodes: "billing*"'],
])("follows a route between two sites, in the file of the site with the cluster %s", (own, other, nodes) => {
  const file = (functions: string) => `clusters:
  ${own}: { node: bridge@127.0.0.1, cookie: cookie-of-this-cluster }
  ${other}: { site: south }
trunk:
  site: north
  sites: { south: { connect: ["wss://127.0.0.1:8443/trunk"], secret: { file: trunk } } }
routes:
  - { from: shop, to: billing, function: [${functions}], ${nodes} }`;
  builds.write("isthmus.yaml", file('"small:get/1", "small:put/1"'));
  record(small);

  builds.write("isthmus.yaml", file('"small:get/1"'));
  expect([...findingsOf(builds.contract(small).text).keys()]).toEqual(["put"]);
});

describe("the file", () => {
  let recorded: string;
  beforeAll(() => {
    configure(route('"small:*"'));
    recorded = record(small);
  });

  it("is up to date after an editor has changed its line ends", () => {
    const edited = `\uFEFF${recorded.trimEnd().replaceAll("\n", "\r\n")}`;
    builds.write("billing.contract", edited);
    expect(builds.contract(small, "--check")).toMatchObject({ status: 0 });
  });

  it.each([
    ["call small.put", "<<<<<<< HEAD\ncall small.put", "line 6: this is a conflict marker"],
    ["contract 1", "contract 2", "line 1: a newer release wrote this file"],
    ["(:post)", "(:post", "line 7: "],
    ["(:post)", "(small.way())", "line 7: the type small.way() is not declared"],
    [/.*/s, "", "line 1: this is not a contract"],
  ])("is refused and left alone if %s becomes %j", (part, damage, message) => {
    const damaged = recorded.replace(part, damage);
    builds.write("billing.contract", damaged);
    const { status, text } = builds.contract(small, "--accept");
    expect([status, builds.read("billing.contract")]).toEqual([1, damaged]);
    expect(text).toContain(`billing.contract, ${message}`);
    expect(text).toContain("CONTRACT_INVALID");
  });
});

it("isthmus types --strict fails for a listed function that is missing, and for an unlisted struct", () => {
  const types = (functions: string, more = "") => {
    builds.write(
      "isthmus.yaml",
      `${CLUSTERS.replace("post", "post, express, parcel")}routes:\n${route(functions, more, "web")}`,
    );
    return builds.run("types", small, unclear, "--strict");
  };
  expect(types('"small:get/2"')).toEqual({
    status: 1,
    text: expect.stringContaining("lists small:get/2, but"),
  });
  expect(types('"unclear:send/1"')).toEqual({
    status: 1,
    text: expect.stringContaining("may not send: URI."),
  });
  expect(types('"small:get/1", "unclear:send/1"', "structs: [URI]").status).toBe(0);
});
