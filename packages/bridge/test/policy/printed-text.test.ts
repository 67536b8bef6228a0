// The promise: no text that Elixir prints from an untrusted cluster's answer has a control character or an
// invalid byte, and the rest of the answer stays as it is.
import { isUtf8 } from "node:buffer";
import { atom, decode, encode, type Term } from "@isthmus/etf";
import { describe, expect, it } from "vitest";
import { RandomBytes } from "../../../../test/support/random-bytes.ts";
import type { Untrusted } from "../../src/plan/untrusted-clusters.ts";
import { compileUntrusted } from "../../src/plan/untrusted-clusters.ts";
import { buildFailure, judgeAnswer, keepKindOfCrash } from "../../src/policy/answers.ts";
import { ANY_TARGET, CopiedTerm } from "../../src/router/copied-term.ts";
import { copied, termOf } from "./written-terms.ts";

const clusterWith = (atoms: string[], maxBytes = 4_000_000) =>
  compileUntrusted({ partner: { untrusted: true, atoms, structs: ["Gone", "RuntimeError"], maxBytes } }).get(
    "partner",
  )!;
const PARTNER = clusterWith(["message", "id"]);
const RETURNS_EXCEPTIONS = { untrusted: clusterWith(["message", "id", "__exception__"]) };
const [RAW, ESCAPED] = [Buffer.from("a\nb\x1b[2J\xff", "latin1"), Buffer.from("a\\nb\\e[2J\\xFF")];
/** `text` is what must be escaped, and `raw` what must not. */
const GONE = "#{'__exception__' => true, '__struct__' => 'Elixir.Gone', id => raw, message => text}";

function judge(body: CopiedTerm, facts: object = {}) {
  const answer = {
    body,
    position: "reason",
    callee: "function",
    untrusted: PARTNER,
    allowsFuns: () => false,
    exceptions: () => PARTNER.structs,
    ...facts,
  };
  buildFailure(answer);
  return judgeAnswer(answer);
}

const endsOf = (isUntrusted: boolean) => ({
  untrusted: isUntrusted ? ({} as Untrusted) : undefined,
  hasUntrustedEnd: isUntrusted,
});

function cross(sent: Term, facts: object = {}): Term {
  const body = copied(sent);
  expect(judge(body, facts)).toBeUndefined();
  return decode(Buffer.concat([Buffer.of(131), body.out.take()]));
}

const raised = (text: Buffer): Term => termOf(`{ref, error, ${GONE}, []}`, { text, raw: RAW });
const arriving = (text: Buffer): Buffer => Buffer.from(cross(raised(text)).elements[2].get(atom("message")));

it.each<[string, object?]>([
  [`{ref, error, ${GONE}, []}`],
  [`{ref, error, ${GONE.replace("true", "false")}, []}`],
  [`{ref, error, ${GONE.replace("Gone", "RuntimeError")}, []}`],
  [`{ref, exit, ${GONE}}`],
  [GONE],
  [`{ref, {badrpc, {'EXIT', {${GONE}, []}}}}`, { position: "reply" }],
  [`{${GONE}, []}`, { callee: "server" }],
  [
    `{ref, return, {error, [${GONE}, #{message => raw}, #{${GONE.replace("text", "raw")} => 1}]}}`,
    RETURNS_EXCEPTIONS,
  ],
  [`{ref, error, ${GONE.replace("raw", GONE)}, []}`, RETURNS_EXCEPTIONS],
  [`{ref, ${GONE}}`, { ...RETURNS_EXCEPTIONS, position: "reply", callee: "server" }],
  ["{js_error, text}", { callee: "server" }],
  ["{'$error', {js_error, text}, raw, nil, text, false}", { callee: "server" }],
  [`{'$error', ${GONE}, nil, nil, nil, false}`, { callee: "server" }],
  ["{ref, return, #{'__struct__' => 'Elixir.Gone', message => raw, id => <<\"__exception__\">>}}"],
  [`{ref, error, ${GONE.replace("text", "[raw]")}, []}`],
])("only the printed text is escaped in %s, and only once", (text, facts) => {
  const expected = termOf(text, { text: ESCAPED, raw: RAW });
  expect(encode(cross(termOf(text, { text: RAW, raw: RAW }), facts))).toEqual(encode(expected));
  expect(encode(cross(expected, facts))).toEqual(encode(expected));
});

it("a worker's stack that is no binary is left out", () => {
  const error = (stack: string) =>
    termOf(`{'$error', error, nil, nil, ${stack}, false}`, { text: RAW, raw: RAW });
  for (const stack of ["[raw]", "[10]", "ref", GONE])
    expect(encode(cross(error(stack), { ...RETURNS_EXCEPTIONS, callee: "server" }))).toEqual(
      encode(error("<<>>")),
    );
});

it.each([1, 256, -1, 2 ** 40])("an exit with a stack trace whose arity is %d counts as a crash", (arity) => {
  const reason = `{ok, [{ok, ok, ${arity}, [{file, raw}]}]}`;
  const ofServer = copied(termOf(reason, { raw: RAW }));
  keepKindOfCrash(ofServer, endsOf(true));
  expect(ofServer.out.take()).toEqual(copied(termOf("{ok, []}")).out.take());

  const ofFunction = termOf(`{ref, exit, ${reason}}`, { raw: RAW });
  expect(encode(cross(ofFunction))).toEqual(encode(termOf("{ref, exit, {ok, []}}")));
});

it.each([
  ["[]", false],
  ["[65, 66]", false],
  ["[{line, 1}]", false],
  ['<<"try later">>', true],
  ["ok", true],
  ["{ok, 1}", true],
])("a tuple of two atoms, a large integer and %s stays in an exit reason: %s", (last, stays) => {
  for (const integer of [503, -1, 2 ** 40]) {
    const reason = `{ok, {ok, error, ${integer}, ${last}}}`;
    const body = copied(termOf(reason));
    keepKindOfCrash(body, endsOf(true));
    expect(body.out.take()).toEqual(copied(termOf(stays ? reason : "{ok, []}")).out.take());
  }
});

describe("a server's exit reason", () => {
  const cleaned = (text: string, isUntrusted: boolean): Buffer => {
    const body = copied(termOf(text, { raw: RAW }));
    keepKindOfCrash(body, endsOf(isUntrusted));
    return body.out.take();
  };
  const written = (text: string): Buffer => copied(termOf(text, { raw: RAW })).out.take();
  const stack = "[{ok, ok, 1, [{file, raw}]}]";

  it.each([`{ref, ${stack}}`, stack])("%s counts as a crash only from an untrusted cluster", (reason) => {
    expect(cleaned(reason, true)).toEqual(written("{error, []}"));
    expect(cleaned(reason, false)).toEqual(written(reason));
  });

  it.each(["{ref, [raw]}", `{ref, return, ${stack}}`, "[]", "[{id, 1}, raw]"])(
    "%s stays as it is",
    (reason) => {
      expect(cleaned(reason, true)).toEqual(written(reason));
    },
  );
});

it("a cluster that is not untrusted keeps its lines", () => {
  expect(encode(cross(raised(RAW), { untrusted: undefined }))).toEqual(encode(raised(RAW)));
});

it("finds an exception whose atoms are in the header", () => {
  const names = ["__exception__", "message"];
  let bytes = Buffer.from(encode(raised(RAW))).toString("latin1");
  for (const [at, name] of names.entries())
    bytes = bytes.replace(`w${String.fromCharCode(name.length)}${name}`, `R${String.fromCharCode(at)}`);
  expect(bytes).not.toContain("__exception__");

  const signal = { bytes: Buffer.from(bytes, "latin1"), atomRefs: names.map((name) => atom(name)) };
  const body = CopiedTerm.unchanged().copy(signal, 1, bytes.length, ANY_TARGET);
  expect(judge(body)).toBeUndefined();
  expect(body.out.take().includes(ESCAPED)).toBe(true);
});

it.each([
  ["größer, 日本語, 🙂, \ufffd and C:\\temp", "größer, 日本語, 🙂, \ufffd and C:\\temp"],
  ["query:\n\n\tfrom u\r\n\0\x7f", "query:\\n\\n\\tfrom u\\r\\n\\x00\\x7F"],
  ["\u009b\u2028\u202e\u2066", "\\xC2\\x9B\\xE2\\x80\\xA8\\xE2\\x80\\xAE\\xE2\\x81\\xA6"],
])("%j arrives as %j", (sent, expected) => {
  expect(arriving(Buffer.from(sent)).toString()).toBe(expected);
});

it("any bytes arrive as one line of UTF-8, and stay as they are if they were one", () => {
  const random = new RandomBytes(0);
  random.seed(1, 0);
  const edges = [
    10, 65, 0x7f, 0x80, 0x8f, 0x90, 0x9f, 0xa0, 0xbf, 0xc0, 0xc2, 0xe0, 0xed, 0xf0, 0xf4, 0xf8, 0xff,
  ];
  const isLine = (text: Buffer): boolean => isUtf8(text) && !/\p{Cc}/u.test(text.toString());

  for (let i = 0; i < 3000; i++) {
    const sent = Buffer.from(Array.from({ length: 1 + random.below(4) }, () => random.pick(edges)));
    const text = arriving(sent);
    expect(isLine(text) && text.equals(sent) === isLine(sent), sent.toString("hex")).toBe(true);
  }
});

it("a large message is escaped too, unless that would exceed max_bytes", () => {
  const lines = Buffer.alloc(100_000, "\n");
  expect(arriving(lines).toString()).toBe("\\n".repeat(100_000));

  const facts = { untrusted: clusterWith(["message", "id"], 150_000) };
  expect(judge(copied(raised(lines)), facts)).toMatchObject({ what: "bytes" });
});
