// Compares docs/reference/on-your-nodes.md with what a real node sees while a bridge uses every feature, and
// with the source.
import { readdirSync, readFileSync } from "node:fs";
import { expect, it, onTestFinished } from "vitest";
import { member, startScope } from "../support/group-clusters.ts";
import { root } from "../support/pages.ts";
import { BRIDGE, startTwoClusters } from "../support/two-clusters.ts";

const page = readFileSync(`${root}docs/reference/on-your-nodes.md`, "utf8");
const documented = new Set(Array.from(page.matchAll(/`(\w+:\w+\/\d)`/g), ([, mfa]) => mfa));
/**
 * These need a second bridge or a fault, or run inside another function. The second test finds the direct
 * calls in the source.
 */
const UNSEEN = [
  "erlang:disconnect_node/1",
  "erlang:hibernate/3",
  "erlang:list_to_pid/1",
  "erlang:pid_to_list/1",
  "erlang:raise/3",
  "erlang:system_info/1",
  "gen_server:call/3",
  "inet:getopts/2",
  "net_adm:ping/1",
  "net_kernel:monitor_nodes/2",
  "net_kernel:node_info/2",
  "pg:which_groups/1",
];

/** Records in the table `seen` what the processes that the bridge spawns are asked to run. */
const TRACE = `Tracer = spawn(fun() ->
    ets:new(seen, [named_table, public]),
    (fun Loop(Pids) -> receive
      {trace, Pid, spawned, Parent, _} when node(Parent) =:= ${BRIDGE} -> Loop(Pids#{Pid => true});
      {trace, Pid, call, Call} when is_map_key(Pid, Pids) ->
        [ets:insert(seen, {{M, F, length(A)}}) || {M, F, A} <- case Call of
          {erpc, execute_call, [_, M1, F1, A1]} -> [{M1, F1, A1}];
          {erpc, execute_cast, [M1, F1, A1]} -> [{M1, F1, A1}];
          {rpc, call, [_, M1, F1, A1]} -> [Call, {M1, F1, A1}];
          _ -> [Call] end],
        Loop(Pids);
      _ -> Loop(Pids) end end)(#{}) end),
  [{code:ensure_loaded(M), erlang:trace_pattern({M, F, A}, true, [global])} || {M, F, A} <-
    [{erpc, execute_call, 4}, {erpc, execute_cast, 3}, {rpc, call, 4}, {erl_eval, exprs, 2}, {timer, sleep, 1}]],
  erlang:trace(new_processes, true, [procs, call, {tracer, Tracer}])`;

it("a node sees the functions, names and processes that the page lists, and no others", async () => {
  const two = await startTwoClusters({ otpA: 25, otpB: 25, routes: [] });
  onTestFinished(() => two.stop());
  const { a, b } = two;
  for (const beam of [a, b]) await startScope(beam);
  await member(a, "subscriber", "orders");
  await b.eval("register(orders, spawn(timer, sleep, [infinity]))");
  // OTP starts its resolver on first use, as when a message makes it dial a bridge that has just closed.
  await b.eval('inet:gethostbyname("localhost")');
  await b.eval(TRACE);
  await b.eval("persistent_term:put(before, {registered(), processes(), length(erlang:ports())})");
  const route = { from: "a", to: "b", nodes: ["b*"] };
  await (await two.restartBridge()).reload({
    routes: [
      { ...route, name: "orders" },
      { ...route, name: "stock" },
      { ...route, name: "{global, ledger}", as: "ledger" },
      { ...route, function: "erlang:time/0" },
    ],
    groups: [{ from: "b", to: "a", groups: ["orders"] }],
    pool: {},
  });
  const seen = async () =>
    (
      await b.eval(
        '[lists:flatten(io_lib:format("~s:~s/~b", [M, F, A])) || {{M, F, A}} <- ets:tab2list(seen)]',
      )
    ).match(/\w+:\w+\/\d/g) ?? [];
  const expected = [...documented].filter((mfa) => !UNSEEN.includes(mfa)).sort();
  const saw = (...later: string[]) =>
    expect
      .poll(async () => (await seen()).sort(), { timeout: 30_000 })
      .toEqual(expected.filter((mfa) => !later.includes(mfa)));
  await saw("lists:zipwith/3");

  const names = () =>
    b.eval(
      '[hd(string:split(atom_to_list(N), " ")) || N <- lists:sort(registered() -- element(1, persistent_term:get(before)))]',
    );
  expect(await names()).toBe('["isthmus","isthmus_seat"]');
  expect(page).toMatch(/scope `isthmus`.*`isthmus_seat`/s);

  await two.bridge.reload({
    routes: [],
    groups: [],
    pool: undefined,
    pairs: [{ clusters: ["a", "b"], trust: "full", visible: true }],
  });
  await saw();

  await two.bridge.close();
  const left = `[element(2, process_info(P, registered_name)) || P <- processes() -- element(2, persistent_term:get(before)), P =/= self()]`;
  await expect.poll(() => b.eval(left), { timeout: 30_000 }).toBe("[isthmus]");
  expect(await b.eval("length(erlang:ports()) < element(3, persistent_term:get(before))")).toBe("true");
}, 120_000);

it("the page lists every function that the bridge's source calls by name", () => {
  const source = `${root}packages/bridge/src/`;
  const called = readdirSync(source, { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(".ts"))
    .flatMap((file) => [
      ...readFileSync(source + file, "utf8").matchAll(
        /\.(?:ask|call|spawnOn)\(\s*(?:\w+, )?"(\w+)", "(\w+)"/g,
      ),
    ])
    .map(([, module, name]) => `${module}:${name}`);
  expect(called).toContain("erlang:disconnect_node");
  expect(called.filter((name) => !page.includes(`\`${name}/`))).toEqual([]);
});
