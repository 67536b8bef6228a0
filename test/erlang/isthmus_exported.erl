%% Functions for a route to export. Several of them give a pid away, as careless code does.
-module(isthmus_exported).
-export([whoami/0, echo/1, raise/2, killed/0, linked/0, pids/1, leader/0, exit_with/1, traced/1, log/0, later/1, wait/0]).
-export([supervisor/1, init/1]).

whoami() -> self().

echo(Term) -> Term.

raise(Class, Reason) -> erlang:raise(Class, Reason, []).

killed() -> exit(self(), kill).

%% Returns a process that is linked to the one that runs this function.
linked() -> spawn_link(fun() -> receive stop -> ok end end).

pids(Names) -> [whereis(Name) || Name <- Names].

leader() -> group_leader().

exit_with(Name) -> exit({timeout, whereis(Name)}).

traced(To) ->
    seq_trace:set_token(label, whereis(rex)),
    To ! traced,
    seq_trace:set_token([]),
    ok.

log() -> logger:error("logged by ~p", [self()]).

%% For a process on another node, `timer_server' sends the message. That server starts when it is first used.
later(To) -> {ok, _} = timer:send_after(1, To, tick), ok.

wait() -> receive stop -> ok end.

%% Starts a supervisor without children, whose name does not say what it is.
supervisor(Name) ->
    {ok, Pid} = supervisor:start_link({local, Name}, ?MODULE, []),
    unlink(Pid).

init([]) -> {ok, {#{}, []}}.
