import {
  atom,
  ExportFun,
  ImproperList,
  inspectTerm,
  Pid,
  Reference,
  type Term,
  TermWriter,
  tuple,
} from "@isthmus/etf";
import { AtomReferences, TermCopier } from "@isthmus/etf/raw";
import * as fc from "fast-check";
import { describe, expect, it, vi } from "vitest";
import { terms } from "../../../etf/test/support/arbitraries.ts";
import { rexCall, spawnedCall } from "../../src/policy/call-shape.ts";
import { CanonicalTerm } from "../../src/policy/canonical-term.ts";
import { OPERATION } from "../../src/policy/operation.ts";
import { operationOf } from "./operation-of.ts";

const pid = new Pid(atom("a1@h"), 90, 0, 5);
const ref = new Reference(atom("a1@h"), 5, [1, 2, 3]);
const alias = new ImproperList([atom("alias")], ref);
const fun = new ExportFun(atom("os"), atom("cmd"), 1);
const from = tuple(pid, alias);

const call = (request: Term): Term => tuple(atom("$gen_call"), from, request);
const cast = (request: Term): Term => tuple(atom("$gen_cast"), request);
const toEvents = (request: Term): Term => tuple(pid, from, request);
const mfa = (name: string): Term => tuple(atom(name), atom("os"), atom("cmd"), ["id"], pid);

function written(term: Term, attachBytes?: number): TermWriter {
  const out = new TermWriter(attachBytes === undefined ? {} : { attachBytes });
  out.term(term);
  return out;
}

/** Like the function above, but atoms are written as atom cache references. */
function referring(term: Term): TermWriter {
  const out = new TermWriter();
  out.atomReferences = new AtomReferences();
  out.term(term);
  return out;
}

function operation(term: Term, toAlias = false): string {
  const receiver = toAlias ? "alias" : "process";
  const found = operationOf(written(term), receiver);
  expect(operationOf(referring(term), receiver)).toBe(found);
  return found;
}

it("a request may be hidden behind a term that is too large to read", { tags: ["long"] }, () => {
  const long = Array.from({ length: 1_000_001 }, () => 1.5);
  for (const message of [tuple(long, atom("hello")), tuple(1, long, atom("hello"))])
    expect(operation(message)).toBe("spawn");
  expect(operation(tuple(atom("hello"), long))).toBe("info");
});

describe("the operation of a message", () => {
  it.each<[string, Term[]]>([
    [
      "call",
      [
        call(atom("whoami")),
        call(tuple(atom("add"), 1, 2)),
        // gen_server:multi_call up to OTP 25
        tuple(atom("$gen_call"), tuple(pid, tuple(ref, atom("b1@b"))), atom("whoami")),
        toEvents(tuple(atom("call"), atom("handler"), atom("q"))),
        // an event manager answers the pid, whatever the tag is
        tuple(pid, tuple(1, 2), atom("q")),
      ],
    ],
    ["cast", [cast(tuple(atom("note"), 1)), cast([])]],
    [
      "info",
      [
        atom("hello"),
        42,
        [],
        tuple(),
        tuple(atom("system"), 1),
        tuple(pid, tuple()),
        tuple([ref], 1),
        tuple(...Array.from({ length: 300 }, () => 0)),
      ],
    ],
    [
      "reply",
      [
        tuple(ref, atom("answer")),
        tuple(alias, tuple()),
        tuple(new ImproperList([alias], ref), 1),
        tuple(tuple(ref, atom("b1@b")), 1),
        tuple(atom("rex"), atom("answer")),
        tuple(atom("io_reply"), ref, atom("ok")),
      ],
    ],
    [
      "io",
      [
        tuple(atom("io_request"), pid, ref, tuple(atom("put_chars"), "x")),
        tuple(atom("file_request"), pid, ref, atom("read")),
      ],
    ],
    ["system", [tuple(atom("system"), from, atom("get_state"))]],
    [
      "exit",
      [
        tuple(atom("EXIT"), pid, atom("kill")),
        tuple(atom("DOWN"), ref, atom("process"), pid, atom("x")),
        tuple(atom("nodedown"), atom("b1@b")),
        tuple(atom("nodeup"), atom("b1@b"), []),
      ],
    ],
  ])("%s", (expected, terms) => {
    for (const term of terms) expect(operation(term), inspectTerm(term)).toBe(expected);
  });

  it("is spawn for requests by which OTP and Elixir servers run functions", () => {
    const spec = tuple(atom("os"), atom("cmd"), ["id"]);
    for (const term of [
      ...["call", "block_call", "spawn", "spawn_link"].map((name) => call(mfa(name))),
      cast(mfa("cast")),
      // rex and event managers accept any term as the caller
      tuple(pid, mfa("call")),
      tuple(ref, mfa("call")),
      tuple(atom("rex"), mfa("call")),
      call(tuple(atom("spawn"), pid, atom("os"), atom("cmd"), ["id"])),
      call(tuple(atom("start_child"), tuple(atom("x")))),
      call(tuple(atom("start_task"), [pid, atom("monitor")], atom("temporary"), 5000)),
      call(atom("which_children")),
      toEvents(tuple(atom("add_handler"), atom("os"), [])),
      tuple(atom("io_reply"), 1, tuple(atom("add_handler"), atom("os"), [])),
      call(tuple(atom("add_handler"), atom("os"), [])),
      ...["get", "update", "get_and_update"].flatMap((name) => [
        call(tuple(atom(name), fun)),
        call(tuple(atom(name), spec)),
      ]),
      cast(tuple(atom("cast"), fun)),
      call(tuple(atom("apply_once"), tuple(0, 1, spec))),
      call(tuple(atom("get_cookie"), atom("a1@h"))),
      tuple(atom("code_call"), pid, tuple(atom("load_file"), atom("m"))),
      // even if the term that identifies the caller is large
      tuple(atom("$gen_call"), Array(5000).fill("x"), tuple(atom("start_child"), 1)),
    ])
      expect(operation(term), inspectTerm(term)).toBe("spawn");
  });

  it("is spawn for replies that OTP servers send without a reference", () => {
    for (const name of ["code_server", "init", "heart", "mnesia_locker", "mnesia_tm", "mnesia_down"])
      for (const answer of [
        tuple(atom(name), tuple(atom("module"), atom("m"))),
        tuple(atom(name), atom("b1@h"), 1),
      ]) {
        expect(operation(answer), inspectTerm(answer)).toBe("spawn");
        expect(operation(answer, true), inspectTerm(answer)).toBe("spawn");
      }
  });

  it("is spawn when the answer would not go to a caller", () => {
    const [reflected, named] = [
      tuple(atom("rex"), atom("$gen_cast")),
      tuple(tuple(atom("rex"), atom("b1@h")), ref),
    ];
    const pairs = [
      reflected,
      named,
      tuple(pid, atom("$gen_cast")),
      tuple(ref, ref),
      tuple(pid, [atom("alias"), ref]),
    ];
    const others: Term[] = [tuple(pid, ref, 1), tuple(), atom("odd"), pid, []];
    for (const by of [...pairs, ...others]) {
      for (const term of [
        tuple(atom("$gen_call"), by, atom("whoami")),
        tuple(atom("$gen_sync_event"), by, atom("whoami")),
        tuple(atom("io_request"), tuple(atom("rex"), atom("b1@h")), ref, tuple(atom("get_line"), "x")),
      ])
        expect(operation(term), inspectTerm(term)).toBe("spawn");
      expect(rexCall(written(tuple(atom("$gen_call"), by, mfa("call"))))).toBeUndefined();
      if (by !== pid) expect(rexCall(written(tuple(by, mfa("call"))))).toBeUndefined();
    }
    // event managers take any first element
    for (const request of [tuple(atom("call"), 1, 2), tuple(atom("sync_notify"), 1), atom("which_handlers")])
      for (const first of [pid, 1, Buffer.from("x")]) {
        for (const by of pairs) expect(operation(tuple(first, by, request)), inspectTerm(by)).toBe("spawn");
        expect(operation(tuple(first, 17, request))).toBe("info");
        expect(operation(tuple(first, from, request))).toBe(first === pid ? "call" : "spawn");
      }
  });

  it("does not change when your own server uses the same words", () => {
    for (const request of [
      tuple(atom("get"), atom("key")),
      tuple(atom("get"), tuple(atom("user"), 7, [])),
      tuple(atom("update"), tuple(atom("user"), atom("name"))),
      tuple(atom("start"), atom("job")),
      tuple(atom("call"), "+4930", "+4931", [], 1),
      tuple(atom("spawn"), atom("dragon"), 1, 2, 3),
      tuple(atom("add_handler"), "/path"),
      atom("start_child"),
    ]) {
      expect(operation(call(request)), inspectTerm(request)).toBe("call");
      expect(operation(cast(request)), inspectTerm(request)).toBe("cast");
      expect(operation(tuple(ref, request)), inspectTerm(request)).toBe("reply");
    }
  });

  it("a plain message to an alias is a reply; a call or cast to one stays a call or cast", () => {
    expect(operation(atom("anything"), true)).toBe("reply");
    expect(operation(call(atom("x")), true)).toBe("call");
    expect(operation(tuple(atom("system"), from, atom("x")), true)).toBe("system");
  });

  it("is found after any term", async () => {
    await fc.assert(
      fc.property(terms(), (before) => {
        expect(operation(tuple(atom("$gen_call"), before, mfa("call")))).toBe("spawn");
        expect(operation(tuple(before, mfa("call")))).toBe("spawn");
      }),
      { numRuns: 500 },
    );
  });

  it("is found after large attached binaries", () => {
    const long = Buffer.alloc(70_000);
    const ask = tuple(atom("$gen_call"), tuple(long, [long, 1n << 600_000n], pid), mfa("call"));
    expect(operationOf(written(ask, 65_536))).toBe("spawn");
  });

  it("does not depend on the encoding of the message", () => {
    const copier = new TermCopier({ translate: () => {} });
    const target = { node: atom("b1@h"), wide: true, records: false };
    const names: ((name: string) => Buffer)[] = [
      (name) => Buffer.concat([Buffer.of(119, name.length), Buffer.from(name)]),
      (name) => Buffer.concat([Buffer.of(118, 0, name.length), Buffer.from(name)]),
      (name) => Buffer.concat([Buffer.of(115, name.length), Buffer.from(name)]),
      (name) => Buffer.concat([Buffer.of(100, 0, name.length), Buffer.from(name)]),
      // a list without elements is its tail
      (name) => Buffer.concat([Buffer.of(108, 0, 0, 0, 0, 119, name.length), Buffer.from(name)]),
    ];
    for (const name of names) {
      for (const head of [Buffer.of(104, 3), Buffer.of(105, 0, 0, 0, 3)]) {
        const bytes = Buffer.concat([head, name("EXIT"), Buffer.of(104, 1, 106, 106)]);
        const out = new TermWriter();
        copier.copy(bytes, 0, bytes.length, undefined, out, target);
        expect(operationOf(out)).toBe("exit");
      }
    }
  });
});

describe("a request to run a function", () => {
  const spawned = (module: string, name: string, args: Term, arity: number) =>
    spawnedCall(written(args), atom(module), atom(name), arity);

  it("is the function that erpc would call", () => {
    const asked = [ref, atom("orders"), atom("lookup"), [1, 2]];
    expect(spawned("erpc", "execute_call", asked, 4)).toMatchObject({
      operation: OPERATION.CALL,
      mfa: "orders:lookup/2",
    });
    expect(spawned("erpc", "execute_cast", asked.slice(1), 3)).toMatchObject({
      operation: OPERATION.CAST,
      mfa: "orders:lookup/2",
    });
    expect(spawned("erpc", "execute_call", [ref, "orders", atom("lookup"), []], 4)).toBeUndefined();
  });

  it("is the spawned function, with the announced number of arguments", () => {
    expect(spawned("os", "cmd", [[105, 100]], 1)).toMatchObject({
      operation: OPERATION.SPAWN,
      mfa: "os:cmd/1",
    });
    expect(spawned("m", "f", [], 0)).toMatchObject({ mfa: "m:f/0" });
    expect(spawned("m", "f", [1, 2, 3], 3)).toMatchObject({ mfa: "m:f/3" });
    expect(spawned("m", "f", [1, 2, 3], 2)).toBeUndefined();
    expect(spawned("m", "f", atom("a"), 1)).toBeUndefined();
  });

  it("is the function that rex would call, and its last term is the group leader", () => {
    for (const [message, operation] of [
      [call(mfa("call")), OPERATION.CALL],
      [call(mfa("block_call")), OPERATION.CALL],
      [cast(mfa("cast")), OPERATION.CAST],
      [tuple(pid, mfa("call")), OPERATION.CALL],
    ] as const) {
      const out = written(message);
      const found = rexCall(out)!;
      expect(rexCall(referring(message))).toMatchObject({ operation, mfa: "os:cmd/1" });
      expect(found).toMatchObject({ operation, mfa: "os:cmd/1" });
      expect(out.bytes.subarray(out.indexOf(found.leaderAt), out.position)).toEqual(written(pid).take());
    }
    for (const other of [
      cast(mfa("call")),
      call(mfa("cast")),
      atom("x"),
      tuple(pid, atom("features_request")),
    ])
      for (const out of [written(other), referring(other)])
        expect(rexCall(out), inspectTerm(other)).toBeUndefined();
  });

  it("is read without walking through large arguments", () => {
    const copier = new TermCopier({ translate: () => {} });
    const copied = (term: Term): TermWriter => {
      const bytes = written(term).take();
      const out = new TermWriter();
      copier.copy(bytes, 0, bytes.length, undefined, out, { node: atom("b1@h"), wide: true, records: true });
      return out;
    };
    const rex = (args: Term, leader: Term = pid) =>
      call(tuple(atom("call"), atom("orders"), atom("lookup"), args, leader));
    const long: Term = new Array(10_000).fill([]);
    const steps = vi.spyOn(CanonicalTerm.prototype, "head");
    const erpc = [ref, atom("orders"), atom("lookup"), [long, 1]];
    const found = { mfa: "orders:lookup/2" };
    expect(spawnedCall(copied(erpc), atom("erpc"), atom("execute_call"), 4)).toMatchObject(found);
    expect(spawnedCall(copied([long, 1]), atom("orders"), atom("lookup"), 2)).toMatchObject(found);
    // other arguments at the same place, and group leaders with elements
    for (const args of [
      [long, 1],
      [1, 2],
      [long, []],
      [atom("a"), 2],
    ] as Term[])
      for (const leader of [pid, atom("user"), tuple(atom("x"), [1, 300], 2), new Map([[1, 2]])]) {
        const out = copied(rex(args, leader));
        const { leaderAt, mfa } = rexCall(out, copier.inner)!;
        expect(mfa).toBe("orders:lookup/2");
        expect(out.bytes.subarray(out.indexOf(leaderAt), out.position)).toEqual(written(leader).take());
      }
    expect(steps.mock.calls.length).toBeLessThan(1000);
    steps.mockRestore();
  });

  it("is not found if a million terms come before it", () => {
    const long: Term = new Array(1_000_000).fill([]);
    const asked = [long, atom("orders"), atom("lookup"), []];
    expect(spawned("erpc", "execute_call", asked, 4)).toBeUndefined();
    expect(rexCall(written(tuple(pid, mfa("call"))))).toBeDefined();
    expect(rexCall(written(call(tuple(atom("call"), long, atom("f"), [], pid))))).toBeUndefined();
  });
});
