// Which failures go back to the function's node. failure-report.test.ts covers what a report contains.
import { raise } from "@isthmus/core";
import { atom, equals, parseTerm, type Term, tuple } from "@isthmus/etf";
import { connectionClock } from "@isthmus/wire/internal";
import { expect, it, vi } from "vitest";
import { stateOf } from "../../src/router/state-of.ts";
import { BRIDGE, failure, ORDERS, ROUTE, startTwoClusters, type TwoClusters } from "./two-clusters.ts";

const LONG = { timeoutMs: 60_000 };
const BAD_MATCH = parseTerm("{badmatch, secret}");
const badMatchOf = (bytes: number) => tuple(atom("badmatch"), Buffer.alloc(bytes, "a"));
const [LARGE, HUGE] = [badMatchOf(300_000), badMatchOf(2_000_000)];
const BRIEF = parseTerm("{too_large_to_report, badmatch}");

/** Starts two clusters in which billing1 has a `user`, as an OTP node does, and exports `run`. */
async function start(run: () => Term | Promise<Term>, options = {}) {
  const route = { from: "shop", to: "billing", function: "api:run/0", nodes: ROUTE.nodes };
  const two = await startTwoClusters({ routes: [ROUTE, route], ...options });
  const reported: Term[] = [];
  two.billing1.processes.expose({
    "api:run/0": run,
    "erlang:raise/3": (_class, reason, _stack) => reported.push(reason),
  });
  await two.settled();

  const connection = two.clusters.bridge.node("billing").connection(atom(two.billing1.name));
  const user = two.billing1.spawn().pid;
  stateOf(connection).system.user = user;
  const spawnRequest = vi.spyOn(connection.signals, "spawnRequest");
  const groupLeadersOf = (name: string) =>
    spawnRequest.mock.calls
      .filter(([, , , called]) => called.function === atom(name))
      .map(([, , pid]) => pid);

  const call = (options = {}) =>
    two.shop1.processes.erpc.call(BRIDGE, "api", "run", [], { ...LONG, ...options });
  return Object.assign(two, { reported, user, groupLeadersOf, call });
}

it("a function and its report have their own node's group leader, and only that node gets the details", async () => {
  await using two = await start(() => raise("error", BAD_MATCH));
  expect(await failure(two.call())).toBe(atom("badmatch"));

  await expect.poll(() => two.reported).toEqual([BAD_MATCH]);
  expect(two.groupLeadersOf("execute_call").at(-1)).toEqual(two.user);
  expect(two.groupLeadersOf("raise")).toEqual([two.user]);
});

it.each([
  [
    "a failure that its caller gets whole",
    { pairs: [{ clusters: ["shop", "billing"], trust: "full" }] },
    () => raise("error", BAD_MATCH),
  ],
  ["a deliberate exit", {}, () => raise("exit", atom("shutdown"))],
])("%s is not reported", async (_, options, run) => {
  await using two = await start(run, options);
  await failure(two.call());
  expect(two.groupLeadersOf("raise")).toEqual([]);
});

it("a server's crash is not reported, because the server logs it itself", async () => {
  await using two = await start(() => 1);
  const reason = new Promise((onDown) => two.shop1.spawn().monitor(ORDERS, { onDown }));
  await two.settled();

  two.orders.exit(tuple(BAD_MATCH, parseTerm("[{m, f, 1, []}]")));
  await reason;
  expect(two.groupLeadersOf("raise")).toEqual([]);
});

/** Each row has the failure, the untrusted clusters, and what the node is to log. */
const SIZES = [
  ["a small failure", BAD_MATCH, {}, BAD_MATCH],
  ["a large failure", LARGE, {}, LARGE],
  ["a huge failure", HUGE, {}, BRIEF],
  ["a large failure for an untrusted caller", LARGE, { shop: {} }, BRIEF],
  ["a large failure of an untrusted cluster", LARGE, { billing: {} }, BRIEF],
] as const;
const codesOfFailures = ({ clusters }: TwoClusters) =>
  clusters.bridge.status().causes.flatMap(({ kind, code }) => (kind === "failed" ? [code] : []));

it.each(SIZES)(
  "%s is reported, and the status says whether in full",
  async (_, reason, untrusted, expected) => {
    await using two = await start(() => raise("error", reason), { untrusted });
    expect(await failure(two.call())).toBe(atom("badmatch"));

    await expect.poll(() => two.reported.map((one) => equals(one, expected))).toEqual([true]);
    expect(codesOfFailures(two)).toEqual([expected === BRIEF ? "too_large" : "logged"]);
  },
);

it("a node that has had many large reports gets brief ones, and still gets a small failure whole", async () => {
  const megabyte = badMatchOf(1_000_000);
  let reason: Term = megabyte;
  await using two = await start(() => raise("error", reason));
  // The allowance grows with time, which therefore stands still.
  using _now = vi.spyOn(connectionClock, "now").mockReturnValue(connectionClock.now());
  for (let left = 10; left > 0; left--) await failure(two.call());
  reason = BAD_MATCH;
  await failure(two.call());

  const expected = [...Array<Term>(8).fill(megabyte), BRIEF, BRIEF, BAD_MATCH];
  await expect.poll(() => two.reported.length).toBe(expected.length);
  expect(two.reported.map((one, i) => equals(one, expected[i]!))).toEqual(expected.map(() => true));
  expect(codesOfFailures(two).sort()).toEqual(["logged", "too_large"]);
});

it.each(SIZES)(
  "%s is reported after its caller has stopped waiting",
  async (_, reason, untrusted, expected) => {
    let resume: (() => void) | undefined;
    const run = async () => {
      await new Promise<void>((resolve) => (resume = resolve));
      return raise("error", reason);
    };
    await using two = await start(run, { untrusted });

    const waiting = new AbortController();
    const call = two.call({ signal: waiting.signal });
    await expect.poll(() => resume).toBeDefined();
    await two.settled();
    waiting.abort();
    await expect(call).rejects.toThrow();
    await two.settled();

    resume();
    await expect.poll(() => two.reported.map((one) => equals(one, expected))).toEqual([true]);
    expect(codesOfFailures(two)).toEqual([expected === BRIEF ? "too_large" : "logged"]);
    expect(two.clusters.log.filter(({ message }) => message === "function failed")).toMatchObject([
      {
        fields: {
          node: "billing1@billing",
          target: "api:run/0",
          reason: expect.stringMatching(/^error badmatch/),
        },
      },
    ]);
  },
);
