// Specs as contexts write them, each with arguments in TypeScript.

export interface Row {
  readonly spec: string;
  /** These compile, and meet the spec. */
  readonly right: readonly string[];
  /** These break the spec, and do not compile. */
  readonly wrong: readonly string[];
  /** These break the spec, but types cannot catch them. The client guide lists their kinds. */
  readonly uncaught?: readonly string[];
}

/** The start of the module `Shop`. */
export const TYPES = `
  defstruct [:id, :status, :tags]
  @type t :: %Shop{id: integer, status: status, tags: [atom]}
  @type status :: :open | :paid
  @type filter :: %{status: status}
  @type query :: %{required(:status) => status, optional(:limit) => pos_integer}
  @type params :: %{optional(String.t()) => term}
  @type attrs :: %{optional(atom | String.t()) => term}
  @type anything :: %{optional(any) => any}
  @type counts :: %{optional(status) => integer}
  @type roles :: %{optional(String.t()) => status}
  @type by_id :: %{optional(integer) => String.t()}
  @type mixed :: %{optional(:status) => status, optional(String.t()) => term}
  @type sort :: {:asc | :desc, atom}
  @type tagged :: {integer, [atom]}
  @type labels :: %{tags: [atom]}
  @type search :: %{filter: filter, text: String.t()}
  @type report :: %{range: %{unit: :day | :week}}
  @type request :: %{params: %{optional(String.t()) => term}}
  @type listing :: %{sort: sort}
  @type booking :: %{on: Date.t()}
  @type address :: %{city: String.t(), zip: String.t() | nil}
  @type option :: {:limit, integer} | {:prefix, String.t()} | {:order, :asc | :desc}
  @type page(item) :: %{items: [item]}
  @type tree :: %{kind: atom, children: [tree]}
  @type json :: nil | number | String.t() | [json] | %{optional(String.t()) => json}
  @type card :: %{type: :card, number: String.t()}
  @type cash :: %{type: :cash}

  @spec saved() :: %{order: t, filter: filter, query: query, params: params, sort: sort, tree: tree, json: %{a: integer}}
  def saved do
    %{order: %Shop{id: 1, status: :open, tags: [:new]}, filter: %{status: :open}, query: %{status: :open, limit: 1},
      params: %{"a" => 1}, sort: {:asc, :id}, tree: %{kind: :leaf, children: []}, json: %{a: 1}}
  end`;

/** What the arguments can use. It also has the stubs, annotations and wrappers that must keep compiling. */
export const PRELUDE = `
import { type ArgumentsOf, atom, charlist, type Client, float, type KeywordOf, keyword, like, type NamesOf, type ResultOf, stringKeys, struct, type TemporalOf, tuple } from "@isthmus/client";
import type { Modules, Shop, ShopAddressInput, ShopFilter, ShopFilterInput, ShopParams, ShopSort } from "./shop.js";
declare const shop: Client<Modules>;

// TypeScript 5 has no library for Temporal.
const { Now } = (globalThis as any).Temporal;
const [instant, zoned, day]: [TemporalOf<"Instant">, TemporalOf<"ZonedDateTime">, TemporalOf<"PlainDate">] =
  [Now.instant(), Now.zonedDateTimeISO("Europe/Berlin"), Now.plainDateISO()];

const saved = await shop.call("Shop", "saved", []);
const annotated: ShopFilter = saved.filter;
const frozen: Readonly<ShopFilter> = saved.filter;
const ownType: { readonly status: "open" | "paid" } = saved.filter;
const input: ShopFilterInput = { status: atom("open") };
const body: Record<string, string> = { email: "ada@example.com" };
class Form { email = "ada@example.com"; name?: string }

const stub: ShopFilter = { status: "open" };
export const stubs: [ShopParams, ShopSort, Shop] = [{ a: 1 }, tuple("asc", "id"), { __struct__: "Shop", id: 1, status: "open", tags: [] }];
export const readsInput = (filter: ShopFilterInput) => filter.status;
export const keepsType: [Record<string, string>, Form, { size?: string }] = [stringKeys({ a: "b" }), stringKeys(new Form()), stringKeys({ size: "L" })];
export let params = stringKeys({ a: 1 });
params = { a: 2 };
export const withoutSize: { a: number; size?: string } = params;
export const optional = (form?: Form): Form | undefined => stringKeys(form);
const marked = stringKeys(body);
export const nothing = stringKeys({});
export const assignsGeneric = <Data,>(data: Data) => [stringKeys(data)].concat([data]);
export const marks = <Data,>(data: Data): Data => stringKeys(data);
export const copies = <Data extends object>(data: Data): Data => like(data, { ...data });
export let reassigned = tuple(...saved.sort);
reassigned = saved.sort;
export const sendsAnyFilter = <Filter extends ShopFilter>(filter: Filter) => shop.call("Shop", "f0", [filter]);
type Json = null | number | string | Json[] | { [name: string]: Json };
type Pairs = [Pairs, Pairs] | null;
interface Handwritten {
  m: { f(a: Iterable<string>, b: Record<PropertyKey, unknown>, c?: { id: number }, ...rest: (Json | Pairs)[]): number };
}
export const handwritten = (client: Client<Handwritten>, json: Json, pairs: Pairs): Promise<number>[] => [
  client.call("m", "f", [["a"], { a: 1 }]),
  client.call("m", "f", [tuple("a"), stringKeys({ a: 1 }), { id: 1, more: 2 }, json, stringKeys(json), pairs, [[1]], ...[json].slice()]),
];
export const untyped = (client: Client, args: unknown[]) => [client.call("m", "f", args), client.call("m", "f", [{ a: ["b"] }, stringKeys(args)])];
export const options = <Limit extends number>(limit: Limit): KeywordOf<{ limit: number; prefix?: string }> => keyword({ limit });
export const addsField = <Fields extends object>(fields: Fields, name: keyof Fields & string) => keyword(fields).push([name, fields[name]]);
export const addsOptional = (page: { limit?: number }) => keyword(page).push(["limit", page.limit]);
export const stubbedClient: Pick<Client<Modules>, "call"> = { call: async (_module: string, _name: string, _args: readonly unknown[]): Promise<any> => true };
export const key = (id: number) => tuple(atom("user"), id);
export const spreads = (filter: ShopFilterInput) => [{ ...filter }, { ...struct("X", { a: 1 }) }];
export const labels: Record<keyof ShopFilterInput, string> = { status: "" };
const money = struct("Money", { amount: 1 });
export const keys = (a: keyof typeof params, b: keyof typeof money): string[] => [a, b];
export const complete: Required<typeof money> = { __struct__: "Money", amount: 1 };
export const records = (filter: ShopFilterInput): Record<string, unknown>[] => [filter, money, params];
const addresses: ShopAddressInput[] = [{ city: "Bonn", zip: null }];
export const twoMarks = (both: ShopAddressInput & ShopFilterInput) => [both.city, stringKeys(money).amount];
export const values: [number[], (string | null)[], Record<string, number>] = [Object.values(params), Object.values(addresses[0]), params];
export const passesOn = async <Args extends unknown[]>(client: Client, args: Args) => (await client.call("m", "f", args)).any;
interface ById { m: { get(id: number): string } }
// @ts-expect-error
export const wrongGeneric = <Id extends string>(client: Client<ById>, id: Id) => client.call("m", "get", [id]);
// @ts-expect-error
export const wrongList = <Name extends "get">(client: Client<ById>, name: Name, args: unknown[]) => client.call("m", name, args);
// @ts-expect-error
export const wrongClient = <Own extends ById>(client: Client<Own>) => client.call("m", "get", ["x"]);
export function wraps<M extends NamesOf<Modules>, N extends NamesOf<Modules[M]>, const A extends ArgumentsOf<Modules[M][N]>>(m: M, n: N, args: A): Promise<ResultOf<Modules[M][N], A>> {
  return shop.call(m, n, args);
}
export function wrapsOne<N extends NamesOf<Modules["Shop"]>>(name: N, args: ArgumentsOf<Modules["Shop"][N]>) {
  return shop.call("Shop", name, args);
}`;

const OPEN = '{ status: atom("open") }';
const NOT_OPEN = '{ status: "open" }';

export const TABLE: readonly Row[] = [
  {
    spec: "filter",
    right: [
      OPEN,
      "saved.filter",
      "annotated",
      "frozen",
      "ownType",
      "input",
      'like(saved.filter, { status: "paid" as const })',
      "like(saved.filter, { ...saved.filter })",
      "{ status: atom(saved.filter.status) }",
      "saved.filter as any",
      '{ status: atom("open") as any }',
    ],
    wrong: [
      NOT_OPEN,
      "{ status: saved.filter.status }",
      '{ status: atom("lost") }',
      "{}",
      "body",
      `stringKeys(${OPEN})`,
      `stringKeys(${NOT_OPEN})`,
      `keyword(${OPEN})`,
    ],
    uncaught: ["stub", "{ ...saved.filter }"],
  },
  { spec: "filter | nil", right: ["null", OPEN], wrong: [NOT_OPEN, `body.email ? ${NOT_OPEN} : null`] },
  {
    spec: "[filter]",
    right: ["[]", `[${OPEN}, saved.filter]`, "[saved.filter].slice()"],
    wrong: [`[saved.filter, ${NOT_OPEN}]`, OPEN],
  },
  {
    spec: "query",
    right: [
      OPEN,
      '{ status: atom("open"), limit: undefined }',
      '{ ...saved.query, status: atom("paid") }',
      "like(saved.query, { ...saved.query, limit: 5 })",
    ],
    wrong: ["{ ...saved.query, limit: 5 }", '{ status: atom("open"), limt: 5 }'],
  },
  { spec: "%{status: status}", right: [OPEN], wrong: [NOT_OPEN, `stringKeys(${OPEN})`] },
  {
    spec: "params",
    right: [
      "stringKeys(body)",
      "stringKeys({ a: [1], b: { c: new Date() } })",
      "stringKeys(new Form())",
      "stringKeys({})",
      'stringKeys(JSON.parse("{}"))',
      "saved.params",
      "{}",
      'new Map([["a", 1]])',
      "like(saved.params, { b: 2 })",
    ],
    wrong: ['{ email: "a" }'],
    uncaught: ["body"],
  },
  {
    spec: "%{String.t() => String.t()}",
    right: ["stringKeys(body)", "stringKeys(new Form())", 'stringKeys({ size: "L" })'],
    wrong: ["body", '{ a: "b" }', "stringKeys({ a: 1 })"],
  },
  {
    spec: "%{String.t() => %{String.t() => [integer]}}",
    right: ["stringKeys({ a: { b: [1] } })"],
    wrong: ['new Map([["a", { b: [1] }]])'],
  },
  { spec: "[%{String.t() => integer}]", right: ["stringKeys([{ a: 1 }])"], wrong: ["[{ a: 1 }]"] },
  { spec: "[params]", right: ["stringKeys([{ a: 1 }])", "[stringKeys(body)]"], wrong: ["[{ a: 1 }]"] },
  {
    spec: "{:put, %{String.t() => String.t()}}",
    right: ['tuple(atom("put"), marked)'],
    wrong: ['tuple(atom("put"), body)'],
  },
  {
    spec: "[headers: %{String.t() => String.t()}]",
    right: ["keyword({ headers: marked })"],
    wrong: ["keyword({ headers: body })"],
  },
  {
    spec: "%{headers: %{String.t() => String.t()}, filter: filter}",
    right: ["{ headers: marked, filter: saved.filter }"],
    wrong: [`{ headers: marked, filter: ${NOT_OPEN} }`],
  },
  {
    spec: "%{optional(:limit) => integer}",
    right: ["{}", "stringKeys({})"],
    wrong: ["stringKeys({ limit: 1 })"],
  },
  { spec: "attrs", right: ["{ a: 1 }", "stringKeys(body)"], wrong: ['"a"'] },
  { spec: "anything", right: ["{ a: { b: 1 } }", "stringKeys(body)"], wrong: ["1"] },
  {
    spec: "counts",
    right: ["{ open: 1 }", 'new Map([[atom("paid"), 1]])'],
    wrong: ["{ lost: 1 }", "stringKeys({ open: 1 })"],
  },
  {
    spec: "roles",
    right: ['stringKeys({ a: atom("open") })'],
    wrong: ['stringKeys({ a: "open" })', '{ a: "open" }'],
  },
  { spec: "by_id", right: ['new Map([[1, "a"]])'], wrong: ['{ 1: "a" }'] },
  { spec: "mixed", right: [OPEN, "stringKeys({ a: 1 })"], wrong: [NOT_OPEN] },
  {
    spec: "%{optional(atom) => integer}",
    right: ["{ a: 1 }"],
    wrong: ['{ a: "b" }', "stringKeys({ a: 1 })"],
  },
  { spec: "map", right: ["{ a: 1 }", "stringKeys(body)", "saved.order"], wrong: ["null"], uncaught: ["[1]"] },
  {
    spec: "t",
    right: [
      "saved.order",
      'like<Shop>(saved.order, { ...saved.order, status: "paid" })',
      "like(saved.order, { ...saved.order, id: 2 })",
      'struct("Shop", { id: 1, status: atom("open"), tags: [] })',
    ],
    wrong: [
      'struct("Shop", { id: 1, status: "open", tags: [] })',
      'struct("Shop", { id: 1 })',
      "{ ...saved.order, id: 2 }",
      '{ __struct__: "Shop", id: 1, status: atom("open"), tags: [] }',
    ],
  },
  {
    spec: "sort",
    right: ['tuple(atom("asc"), atom("id"))', "saved.sort", 'like(saved.sort, tuple("desc", "id"))'],
    wrong: ['tuple("asc", "id")', '[atom("asc"), atom("id")]'],
  },
  { spec: "[sort]", right: ["[saved.sort]"], wrong: ['[tuple("asc", "id")]'] },
  {
    spec: "tagged",
    right: ["tuple(1, saved.order.tags)", 'tuple(1, [atom("a")])'],
    wrong: ['tuple(1, ["a"])'],
  },
  {
    spec: "{:where, filter}",
    right: [`tuple(atom("where"), ${OPEN})`, 'tuple(atom("where"), frozen)'],
    wrong: [`tuple("where", ${OPEN})`],
    uncaught: [`tuple(atom("where"), ${NOT_OPEN})`],
  },
  {
    spec: "labels",
    right: ['{ tags: [atom("a")] }', "{ tags: saved.order.tags }", '{ tags: like(saved.order.tags, ["a"]) }'],
    wrong: ['{ tags: ["a"] }'],
  },
  {
    spec: "search",
    right: ['{ filter: saved.filter, text: "a" }', `{ filter: ${OPEN}, text: "a" }`],
    wrong: [`{ filter: ${NOT_OPEN}, text: "a" }`],
  },
  { spec: "report", right: ['{ range: { unit: atom("day") } }'], wrong: ['{ range: { unit: "day" } }'] },
  {
    spec: "request",
    right: ["{ params: stringKeys(body) }", "{ params: saved.params }"],
    wrong: ["{ params: { a: 1 } }"],
  },
  { spec: "listing", right: ["{ sort: saved.sort }"], wrong: ['{ sort: tuple("asc", "id") }'] },
  {
    spec: "booking",
    right: ['{ on: struct("Date", "2027-01-31") }'],
    wrong: ['{ on: "2027-01-31" }', "{ on: new Date() }"],
  },
  {
    spec: "address",
    right: ['{ city: "Bonn", zip: null }'],
    wrong: ['{ city: "Bonn" }', '{ city: "Bonn", zip: 1 }'],
  },
  { spec: "%{city: String.t(), zip: String.t() | nil}", right: ["addresses[0]"], wrong: ["input"] },
  {
    spec: "page(filter)",
    right: [`{ items: [${OPEN}, saved.filter] }`],
    wrong: [`{ items: [${NOT_OPEN}] }`],
  },
  {
    spec: "tree",
    right: ["saved.tree", '{ kind: atom("a"), children: [saved.tree] }'],
    wrong: ['{ kind: atom("a"), children: [{ kind: "b", children: [] }] }'],
  },
  {
    spec: "json",
    right: ['[1, "a", null]', "stringKeys({ a: [{ b: 1 }] })"],
    wrong: ["{ a: 1 }", "saved.json"],
  },
  {
    spec: "card | cash",
    right: ['{ type: atom("cash") }', '{ type: atom("card"), number: "1" }'],
    wrong: ['{ type: "cash" }', '{ type: atom("card") }'],
  },
  {
    spec: "[option]",
    right: [
      "[]",
      "keyword({})",
      "keyword({} as { limit?: number })",
      'keyword({ limit: 1, order: atom("asc") })',
      '[tuple(atom("limit"), 1)]',
    ],
    wrong: ["{ limit: 1 }", "keyword({ limt: 1 })", 'keyword({ order: "asc" })', 'keyword({ limit: "1" })'],
  },
  { spec: "keyword", right: ["keyword({ a: 1 })", "keyword(new Form())"], wrong: ["{ a: 1 }", '[["a", 1]]'] },
  {
    spec: "keyword(integer)",
    right: ["keyword({ a: 1 })", "keyword({ a: 1 } as { a?: number; b: number | undefined })"],
    wrong: ['keyword({ a: "1" })', 'keyword({ a: "1" } as { a?: string })'],
  },
  { spec: "status", right: ['atom("open")'], wrong: ['"open"', "saved.filter.status"] },
  { spec: "module", right: ['atom("Elixir.Shop")'], wrong: ['"Shop"'] },
  { spec: "boolean", right: ["true"], wrong: ['"true"', "null"] },
  { spec: "String.t()", right: ['"a"'], wrong: ['atom("a")', "1"] },
  { spec: "binary", right: ['"a"', "Buffer.from([255])"], wrong: ["[255]"] },
  { spec: "charlist", right: ['charlist("a")'], wrong: ['"a"'] },
  { spec: "pos_integer", right: ["1", "2n ** 70n"], wrong: ['"1"'], uncaught: ["0", "1.5"] },
  { spec: "1..5", right: ["5"], wrong: ["null"], uncaught: ["6"] },
  { spec: "float", right: ["1.5", "float(1)"], wrong: ["1n"], uncaught: ["1"] },
  { spec: "timeout", right: ["5", 'atom("infinity")'], wrong: ['"infinity"'] },
  { spec: "[integer, ...]", right: ["[1]"], wrong: ['["1"]'], uncaught: ["[]", "tuple(1)"] },
  {
    spec: "DateTime.t()",
    right: ["new Date()", "instant", "zoned", 'struct("DateTime", zoned)'],
    wrong: ['"2027-01-31T12:00:00Z"', "day"],
  },
  { spec: "Date.t()", right: ["day", 'struct("Date", day)'], wrong: ["instant"] },
  {
    spec: "MapSet.t(status)",
    right: ['new Set([atom("open")])'],
    wrong: ['new Set(["open"])', '[atom("open")]'],
  },
];
