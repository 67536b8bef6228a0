/**
 * The operations of signals, as rules name them. A message is classified by its format:
 *
 * | operation | signal |
 * |---|---|
 * | `call` | `{'$gen_call', From, Request}`, and what `gen_event:call` sends; functions by `erpc:call` or `rpc:call` |
 * | `cast` | `{'$gen_cast', Request}`; functions by `erpc:cast` or `rpc:cast` |
 * | `info` | any other message |
 * | `reply` | `{Reference, Answer}`, `{[alias\|Reference], Answer}`, `{rex, Answer}`, an `io_reply`, any plain message to an alias |
 * | `io` | `{io_request, ...}`: it can make the receiver apply any function |
 * | `system` | `{system, From, Request}`: `sys`, `gen_server:stop` |
 * | `spawn` | `spawn_request`, except that of `erpc`; requests that make servers of OTP and Elixir run functions: see `classify.ts` |
 * | `monitor`, `link` | `monitor/2`, `link/1` |
 * | `exit` | `exit/2`, and the messages `{'EXIT', Pid, Reason}` and `{'DOWN', ...}`, which a process cannot tell from the real ones |
 * | `group_leader` | `group_leader/2` |
 * | `group` | not a signal: the export of a process group |
 */
export const OPERATIONS = [
  "call",
  "cast",
  "info",
  "reply",
  "io",
  "system",
  "spawn",
  "monitor",
  "link",
  "exit",
  "group_leader",
  "group",
] as const;

/** One of {@link OPERATIONS}. */
export type Operation = (typeof OPERATIONS)[number];
