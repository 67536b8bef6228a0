/** What a process of `a1` does to the node N, where `orders` and `statem` are servers. */
export interface Scenario {
  readonly title: string;
  /** An expression whose value has no pids. */
  readonly code: string;
}

const worker = (code: string): string => `W = gen_server:call({orders, N}, spawn_worker), ${code}`;
const down = "receive {'DOWN', R, process, _, Why} -> Why after 5000 -> lost end";

export const SCENARIOS: readonly Scenario[] = [
  { title: "`net_adm:ping/1`", code: "net_adm:ping(N)" },
  {
    title: "`gen_server:call/2` by name and by pid",
    code: "{P, B} = gen_server:call({orders, N}, whoami), {B =:= node(P), gen_server:call(P, {add, 1, 2})}",
  },
  {
    title: "`multi_call`, `send_request`, `abcast`",
    code: `gen_server:abcast([N], orders, {note, x}),
      {gen_server:multi_call([N], orders, {add, 1, 2}), gen_server:wait_response(gen_server:send_request({orders, N}, {echo, y}), 5000)}`,
  },
  { title: "`gen_statem:call/2`", code: "element(1, gen_statem:call({statem, N}, x))" },
  { title: "a call to a name that is not registered", code: "gen_server:call({missing, N}, x)" },
  {
    title: "a message of 12 MiB",
    code: "byte_size(gen_server:call({orders, N}, {echo, binary:copy(<<1>>, 12582912)}))",
  },
  {
    title: "`monitor/2` of a pid and of a name",
    code: worker(
      `R0 = monitor(process, {orders, N}), demonitor(R0), R = monitor(process, W), W ! {stop, done}, ${down}`,
    ),
  },
  {
    title: "a link that ends our process",
    code: worker(
      "process_flag(trap_exit, true), link(W), W ! {stop, done}, receive {'EXIT', W, Why} -> Why after 5000 -> lost end",
    ),
  },
  {
    title: "a link that ends theirs",
    // The call makes sure that the monitor arrives before the new process's link and exit signal.
    code: worker(
      `R = monitor(process, W), gen_server:call({orders, N}, whoami), spawn(fun() -> link(W), exit(boom) end), ${down}`,
    ),
  },
  { title: "`exit/2`", code: worker(`R = monitor(process, W), exit(W, kill), ${down}`) },
  {
    title: "`monitor_node/2`",
    code: "monitor_node(N, true), receive {nodedown, _} -> down after 100 -> up end",
  },
  {
    title: "`spawn/4`, `spawn_monitor/4`",
    code: `{_, R} = spawn_monitor(N, timer, sleep, [0]), ${down}`,
  },
  {
    // This needs full trust, because only the options `link` and `monitor` are forwarded.
    title: "`spawn_opt/5` with a priority",
    code: "P = spawn_opt(N, timer, sleep, [5000], [{priority, high}]), rpc:call(N, erlang, process_info, [P, priority])",
  },
  {
    // This needs full trust, because a rule names functions, and a closure has no name.
    title: "`spawn/2` with a closure",
    code: `X = 2, {_, R} = spawn_monitor(N, fun() -> exit({X, node()}) end), ${down}`,
  },
  {
    title: "`rpc:call/4`, `rpc:multicall/4`",
    code: "{rpc:call(N, lists, seq, [1, 3]), rpc:multicall([N], lists, seq, [1, 2])}",
  },
  {
    title: "`erpc:call/4`, `erpc:multicall/4`",
    code: "{erpc:call(N, lists, seq, [1, 3]), erpc:multicall([N], lists, seq, [1, 2])}",
  },
  {
    // This needs full trust, because a closure has no name that a rule could allow.
    title: "`erpc:call/2` with a closure",
    code: "X = 2, erpc:call(N, fun() -> {X, node()} end)",
  },
  {
    // This needs full trust, because no rule allows requests to `rex`.
    title: "`rpc:sbcast/3`",
    code: "rpc:sbcast([N], orders, hello)",
  },
  {
    title: "output of a function",
    code: `register(out, self()), erlang:group_leader(self(), self()), spawn(N, io, put_chars, [[26085, 26412]]), receive {io_request, F, I, Q} -> F ! {io_reply, I, ok}, Q after 2000 -> lost end`,
  },
  {
    title: "an alias",
    code: "A = alias(), gen_server:cast({orders, N}, {forward, A, hello}), receive M -> M after 5000 -> lost end",
  },
  {
    title: "a closure in a message",
    code: "X = 2, F = gen_server:call({orders, N}, {echo, fun() -> X end}), F()",
  },
  {
    title: "a trace token",
    code: "seq_trace:set_token(label, {order, 1}), seq_trace:set_token(send, true), gen_server:call({orders, N}, {echo, x}), seq_trace:get_token(label)",
  },
  {
    // This needs full trust, because the bridge does not look into binaries.
    title: "a pid in a binary",
    code: "P = binary_to_term(rpc:call(N, erlang, term_to_binary, [element(1, gen_server:call({orders, N}, whoami))])), gen_server:call(P, {add, 1, 2})",
  },
  {
    title: "`list_to_pid(pid_to_list(P))`",
    code: "{P, _} = gen_server:call({orders, N}, whoami), list_to_pid(pid_to_list(P)) =:= P",
  },
  {
    // This needs full trust, because proxy pids sort differently from the originals.
    title: "the order of pids",
    code: "Ps = [gen_server:call({orders, N}, spawn_worker) || _ <- lists:seq(1, 9)], lists:sort(Ps) =:= gen_server:call({orders, N}, {echo, Ps})",
  },
  {
    title: "`sys:get_state/1`, `sys:replace_state/2`",
    code: "sys:replace_state({orders, N}, fun(S) -> S end), is_map(sys:get_state({orders, N}))",
  },
  {
    // This needs full trust, because `*` in a rule does not match supervisors.
    title: "`supervisor:which_children/1`",
    code: "length(supervisor:which_children({kernel_sup, N})) > 0",
  },
  { title: "observer's functions", code: "is_list(rpc:call(N, observer_backend, sys_info, []))" },
  {
    // This needs full trust, because `*` in a rule does not match Mnesia's servers.
    title: "Mnesia: a table on both nodes",
    code: "ok = mnesia:start(), ok = rpc:call(N, mnesia, start, []), {ok, _} = mnesia:change_config(extra_db_nodes, [N]), {atomic, ok} = mnesia:create_table(t, [{ram_copies, [node(), N]}]), {atomic, ok} = mnesia:transaction(fun() -> mnesia:write({t, 1, 2}) end), rpc:call(N, mnesia, dirty_read, [t, 1])",
  },
  {
    title: "`pg` groups",
    code: `{ok, _} = pg:start(pg), {orders, N} ! x, rpc:call(N, pg, start, [pg]), rpc:call(N, pg, join, [g, element(1, gen_server:call({orders, N}, whoami))]),
      fun Wait(Left) -> case pg:get_members(g) of [] when Left > 0 -> timer:sleep(50), Wait(Left - 1); Members -> length(Members) end end(50)`,
  },
  { title: "`nodes/0`", code: "nodes()" },
  {
    title: "`net_kernel:monitor_nodes/1`",
    code: "net_kernel:monitor_nodes(true), disconnect_node(N), receive {nodedown, N} -> down after 1000 -> lost end",
  },
  {
    title: "`global:register_name/2`",
    code: "global:sync(), yes = global:register_name(g, self()), timer:sleep(200), rpc:call(N, global, whereis_name, [g]) =:= self()",
  },
];
