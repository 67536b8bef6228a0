/**
 * The operations of signals, as rules name them. A message is classified by its format:
 *
 * | operation | signal |
 * |---|---|
 * | `call` | `{'$gen_call', From, Request}`, the request of `gen_event:call`, or a function run by `erpc:call` or `rpc:call` |
 * | `cast` | `{'$gen_cast', Request}`, or a function run by `erpc:cast` or `rpc:cast` |
 * | `info` | any other message |
 * | `reply` | `{Reference, Answer}`, `{[alias\|Reference], Answer}`, `{rex, Answer}`, an `io_reply`, any plain message to an alias |
 * | `io` | `{io_request, ...}`, which can make the receiver apply any function |
 * | `system` | `{system, From, Request}`, as sent by `sys` and `gen_server:stop` |
 * | `spawn` | a `spawn_request` not sent by `erpc`, or a request that makes an OTP or Elixir server run a function (see `dangerous-requests.ts`) |
 * | `monitor`, `link` | `monitor/2`, `link/1` |
 * | `exit` | `exit/2`, and the messages `{'EXIT', Pid, Reason}` and `{'DOWN', ...}`, which look like real exits to the receiver |
 * | `group_leader` | `group_leader/2` |
 * | `group` | the export of a process group, which is not a signal |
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
