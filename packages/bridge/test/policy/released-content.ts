// How release 0.9.0 judged the content of a request. It is slow and simple, and `content.ts` must agree with
// it.
import { type Atom, atom, type TermWriter } from "@isthmus/etf";
import type { Pattern } from "../../src/plan/pattern.ts";
import {
  CanonicalTerm,
  MAX_SEARCHED_DEPTH,
  MAX_SEARCHED_TERMS,
  TAG,
} from "../../src/policy/canonical-term.ts";
import type { Content } from "../../src/policy/content.ts";
import type { StrictDenial } from "../../src/policy/strict.ts";
import { MAX_MISSING } from "../../src/policy/untrusted.ts";

const elixir = (names: string): ReadonlySet<Atom | undefined> =>
  new Set(names.split(" ").map((name) => atom(`Elixir.${name}`)));
/** The structs that need no listing. */
const DATA_STRUCTS = elixir("Decimal MapSet Ecto.Association.NotLoaded Phoenix.Socket.Broadcast");
/** These need none with the standard calendar. Elixir calls the module in their `calendar` field. */
const CALENDAR_STRUCTS = elixir("Date Time NaiveDateTime DateTime");
const ISO = atom("Elixir.Calendar.ISO");
/** The tags of numbers, atoms, binaries, tuples, lists, maps, pids, ports and references. */
const DATA_TAGS = [
  97, 98, 70, 110, 111, 118, 119, 82, 109, 77, 104, 105, 106, 107, 108, 116, 88, 89, 120, 90,
];
const IS_DATA = Uint8Array.from({ length: 256 }, (_, tag) => Number(DATA_TAGS.includes(tag)));

const [STRUCT, CALENDAR] = [atom("__struct__"), atom("calendar")];

let term = new CanonicalTerm();
let termsLeft = 0;
let missing: string[] = [];

function lists(patterns: readonly Pattern[], name: string | undefined): boolean {
  return name !== undefined && patterns.some((one) => one.matches(name));
}

export function judgeAsReleased(
  reader: CanonicalTerm,
  _out: TermWriter,
  allowed: Content,
): StrictDenial | undefined {
  term = reader;
  const { mark } = term;
  // Most terms contain no struct and no fun, which one quick loop can confirm.
  if (term.skipOnly(IS_DATA, STRUCT, MAX_SEARCHED_TERMS)) return undefined;
  term.goTo(mark);
  termsLeft = MAX_SEARCHED_TERMS;
  missing = [];
  return readTerm(allowed, 0) ?? (missing.length === 0 ? undefined : { what: "names", structs: missing });
}

function readTerm(allowed: Content, depth: number): StrictDenial | undefined {
  if (--termsLeft < 0 || depth > MAX_SEARCHED_DEPTH) return { what: "size" };
  const { tag } = term;
  if (tag === TAG.MAP) return readMap(allowed, depth);
  const isFun = tag === TAG.FUN || tag === TAG.EXPORT;
  if (isFun && !allowed.funs) return { what: "fun" };
  if (!isFun && tag !== TAG.RECORD && !IS_DATA[tag]) return { what: "size" };
  let left = term.head();
  // A native record names a module, as a struct does.
  if (tag === TAG.RECORD) requireListed(allowed, term.atom);
  for (; left > 0; left--) {
    const denial = readTerm(allowed, depth + 1);
    if (denial !== undefined) return denial;
  }
  return undefined;
}

function readMap(allowed: Content, depth: number): StrictDenial | undefined {
  let isStruct = false;
  let isIso = false;
  let struct: Atom | undefined;
  for (let left = term.head(); left > 0; left -= 2) {
    const isName = term.is(STRUCT);
    const isCalendar = term.is(CALENDAR);
    const inKey = readTerm(allowed, depth + 1);
    if (inKey !== undefined) return inKey;
    isStruct ||= isName;
    if (isName) struct = term.atom;
    if (isCalendar) isIso = term.is(ISO);
    const inValue = readTerm(allowed, depth + 1);
    if (inValue !== undefined) return inValue;
  }
  const isFree = DATA_STRUCTS.has(struct) || (isIso && CALENDAR_STRUCTS.has(struct));
  if (isStruct && !isFree) requireListed(allowed, struct);
  return undefined;
}

/** The reader goes on after a struct that is not listed, so that one line of the log can name all of them. */
function requireListed({ structs }: Content, struct: Atom | undefined): void {
  if (structs === undefined || lists(structs, struct?.text)) return;
  const name = struct?.text ?? "";
  if (missing.length < MAX_MISSING && !missing.includes(name)) missing.push(name);
}
