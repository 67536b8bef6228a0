import { atom, type Term, TermMap, tuple } from "@isthmus/etf";
import { expect, it } from "vitest";
import { LEFT, RIGHT, twoNodes } from "../process/network.ts";

const chars = (text: string): Term => Array.from(text, (char) => char.codePointAt(0) as number);
const error = atom("error");
const MISSING = "message to a missing process";

it.each(["rex", "net_kernel", "logger_proxy", "auth", "user", "init"])(
  "a call that %s does not know ends with noproc at once",
  async (name) => {
    const { network, left } = twoNodes();
    for (const label of ["$gen_call", "system"]) {
      const process = left.table.spawn();
      const ref = process.monitor({ name, node: RIGHT });
      process.send({ name, node: RIGHT }, tuple(atom(label), tuple(process.pid, ref), atom("count")));
      await network.settle();
      const down = await process.receive({ timeoutMs: 0 });
      expect(down).toEqual(
        tuple(atom("DOWN"), ref, atom("process"), tuple(atom(name), atom(RIGHT)), atom("noproc")),
      );
    }
  },
);

it.each<[string, Term, string, string]>([
  [
    "a format",
    tuple(atom("log"), error, chars("~ts failed: ~p~n"), [chars("Zoë"), 1], []),
    "error",
    "Zoë failed: 1",
  ],
  ["a string", tuple(atom("log"), atom("notice"), [chars("Жук"), Buffer.from(" 🎉")], []), "info", "Жук 🎉"],
  [
    "a report",
    tuple(atom("log"), atom("warning"), [tuple(atom("name"), chars("Жук"))], []),
    "warn",
    '[{name, "Жук"}]',
  ],
  [
    "a report with a format",
    tuple(
      atom("log"),
      error,
      new TermMap([
        [atom("format"), chars("~w")],
        [atom("args"), [7]],
      ]),
      [],
    ),
    "error",
    "7",
  ],
  ["a format without its arguments", tuple(atom("log"), error, chars("~p"), [], []), "error", "~p []"],
  ["what auth prints", tuple(atom("$gen_cast"), tuple(atom("print"), chars("no ~w"), [1])), "error", "no 1"],
])("logs %s of another node as text", async (_name, message, level, text) => {
  const { network, left, right } = twoNodes();
  const name = text === "no 1" ? "auth" : "logger_proxy";
  left.table.send({ name, node: RIGHT }, message);
  await network.settle();
  expect(right.log).toEqual([{ level, message: "remote function logged", fields: { node: LEFT, text } }]);
});

it("a message that no process receives is logged", async () => {
  const { network, left, right } = twoNodes();
  left.table.cast({ name: "code_server", node: RIGHT }, 1);
  left.table.cast({ name: "rex", node: RIGHT }, 1);
  left.table.erpc.cast(RIGHT, "code", "purge", [1]);
  await network.settle();
  expect(right.log.map(({ message, fields }) => [message, fields["to"] ?? fields["function"]])).toEqual([
    [MISSING, "code_server"],
    ["message ignored", "rex"],
    ["remote call failed", "code:purge/1"],
  ]);
});

it("a program can register its own process under a built-in server's name", async () => {
  const { network, left, right } = twoNodes();
  right.table.serve("user", { call: () => 1 });
  const answer = left.table.call({ name: "user", node: RIGHT }, 1);
  await network.settle();
  expect(await answer).toBe(1);
});
