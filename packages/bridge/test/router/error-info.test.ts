import { startPg } from "@isthmus/core";
import {
  atom,
  ExportFun,
  encode,
  equals,
  inspectTerm,
  parseTerm,
  type Term,
  TermWriter,
  tuple,
} from "@isthmus/etf";
import { TermCopier } from "@isthmus/etf/raw";
import { describe, expect, it } from "vitest";
import { ANY_TARGET } from "../../src/router/copied-term.ts";
import { down, failure, ORDERS, startTwoClusters } from "./two-clusters.ts";

const INFO = "#{module => os}";
const ENTRY = `{m, f, 1, [{error_info, ${INFO}}]}`;

describe("error_info", () => {
  it("is removed from an entry of a stack trace, and stays where no logger takes it for code", async () => {
    await using two = await startTwoClusters();
    for (const [sent, arrives = sent] of [
      [`[{m, f, 1, [{line, 3}, {error_info, #{}}, {file, "a"}]}]`, `[{m, f, 1, [{line, 3}, {file, "a"}]}]`],
      [`{m, f, [1], [{error_info, 1}, {error_info, ${INFO}}]}`, "{m, f, [1], [{error_info, 1}]}"],
      [`{m, f, 1, #{error_info => ${INFO}, line => 3}}`, "{m, f, 1, #{line => 3}}"],
      [`{ok, 502, [], #{error_info => <<"text">>, retry => true}}`],
      ["{ok, 502, [], #{error_info => #{code => 7}}}"],
      ["{ok, created, 201, #{'__struct__' => 'Elixir.Result', error_info => nil}}"],
      ["{select, orders, 1, [id, error_info, state]}"],
      ["[{row, 1, [{error_info, #{code => 7}}]}]"],
      [`#{error_info => ${INFO}}`],
    ])
      expect(inspectTerm(await two.give(parseTerm(sent))), sent).toBe(inspectTerm(parseTerm(arrives)));
  });

  it.each([
    "{ok, 502, [], [{error_info, #{}}]}",
    `{ok, 502, [], #{error_info => ${INFO}}}`,
    "[{f, 1, [{error_info, #{function => cmd}}]}]",
  ])("gets %s denied, which is no entry and might name code", async (text) => {
    await using two = await startTwoClusters();
    expect(await failure(two.give(parseTerm(text)))).toBe(atom("refused"));
  });

  it("is removed from whatever could be such an entry, if the receiver is untrusted", async () => {
    await using two = await startTwoClusters({ untrusted: { shop: { atoms: ["give"] } } });
    for (const [sent, arrives = sent] of [
      [
        `[{m, f, 1, [{line, 3}, {error_info, ${INFO}}, {file, "a"}]}]`,
        `[{m, f, 1, [{line, 3}, {file, "a"}]}]`,
      ],
      [`{1, "f", 256, [{error_info, ${INFO}}, {error_info, 2, 3}, error_info]}`, `{1, "f", 256, []}`],
      [`{m, f, 1, [1, {error_info, ${ENTRY}}, 2]}`, "{m, f, 1, [1, 2]}"],
      [`{m, f, 1, [{error_info, 1} | ${ENTRY}]}`, "{m, f, 1, {m, f, 1, []}}"],
      [`{m, f, 1, [{error_info, 1} | #{error_info => ${INFO}}]}`, "{m, f, 1, #{}}"],
      [
        `#{a => {m, f, [${ENTRY}], #{error_info => 1, line => 3}}}`,
        "#{a => {m, f, [{m, f, 1, []}], #{line => 3}}}",
      ],
      [`[{f, 1, [{error_info, ${INFO}}]}, {f, 1, #{error_info => ${INFO}}}]`, "[{f, 1, []}, {f, 1, #{}}]"],
      [`#{error_info => ${INFO}}`],
      [`[{error_info, ${INFO}}, error_info]`],
      [`{ok, 1, #{error_info => ${INFO}}}`],
      [`[{ok, 1, #{error_info => "text"}}, {ok, 1, [error_info, #{}]}]`],
      [`{m, f, [{error_info, ${INFO}}], [{line, [{error_info, 1}]}]}`],
      [`{a, m, f, 1, [{error_info, ${INFO}}]}`],
    ])
      expect(inspectTerm(await two.give(parseTerm(sent))), sent).toBe(inspectTerm(parseTerm(arrives)));
  });

  it("is removed from a large request, whose pids and binaries stay whole", async () => {
    await using two = await startTwoClusters();
    two.orders.exit();
    two.billing1.serve("orders", { call: (request) => [request, inspectTerm((request as Term[])[1]!)] });
    const [large, { pid }] = [Buffer.alloc(3_000_000, 7), two.shop1.spawn()];
    const [echo, seen] = (await two.shop1.call(ORDERS, [large, parseTerm(ENTRY), pid, large])) as Term[];
    expect(String(seen)).not.toContain("error_info");
    expect(equals(echo!, [large, parseTerm("{m, f, 1, []}"), pid, large])).toBe(true);
  });

  it("gets an exit reason with a forged entry refused", async () => {
    await using two = await startTwoClusters();
    const ended = down(two.shop1.spawn(), ORDERS);
    await two.settled();
    two.orders.exit(parseTerm(`{oops, [{1, 2, 3, [{error_info, ${INFO}}]}]}`));
    expect((await ended).reason).toEqual(atom("refused"));
  });

  it("gets a term denied if it is in a key, or if the term is too deep to search", async () => {
    await using two = await startTwoClusters();
    const deep = Array.from({ length: 1001 }).reduce<Term>((inner) => tuple(inner), atom("error_info"));
    for (const term of [parseTerm(`#{[${ENTRY}] => 1}`), deep]) {
      expect(await failure(two.shop1.call(ORDERS, term))).toBe(atom("noproc"));
      expect(await failure(two.give(term))).toBe(atom("refused"));
    }
  });
});

it("a group whose name has such a stack trace is not exported", async () => {
  await using two = await startTwoClusters({ groups: [{ from: "shop", to: "billing", groups: ["*"] }] });
  const [here, there] = [startPg(two.shop1), startPg(two.billing1)];
  there.join(parseTerm(ENTRY), two.orders);
  there.join(atom("error_info"), two.orders);
  await expect.poll(() => here.groups()).toEqual([atom("error_info")]);
});

it("the copier notices the atom in every encoding", () => {
  const copier = new TermCopier({ translate: () => undefined });
  const notices = (bytes: Buffer) => {
    copier.copy(bytes, 0, bytes.length, [atom("error_info")], new TermWriter(), ANY_TARGET);
    return copier.hasErrorInfo;
  };
  for (const head of [[119], [115], [118, 0], [100, 0]]) {
    expect(notices(Buffer.from([...head, 10, ...Buffer.from("error_info")]))).toBe(true);
    expect(notices(Buffer.from([...head, 10, ...Buffer.from("error_infx")]))).toBe(false);
  }
  expect(notices(Buffer.from([82, 0]))).toBe(true);
  expect(notices(encode(new ExportFun(atom("m"), atom("error_info"), 1)).subarray(1))).toBe(true);
});
