import { type ErrorOf, newError } from "@isthmus/wire";
import { codesOf, type ErrorFacts } from "@isthmus/wire/internal";

/** The codes that this package throws. */
export const CORE_ERRORS = {
  CONTROL_MALFORMED: {
    meaning: "A peer sent an invalid control message; its connection is closed.",
    cure: "Check the peer's distribution library.",
  },
  CONTROL_NOT_OWN: {
    meaning: "A peer sent a signal from a process of another node; its connection is closed.",
    cure: "Check the peer's distribution library.",
  },
  FRAME_MALFORMED: {
    meaning: "A peer sent an invalid frame; its connection is closed.",
    cure: "Check the peer's distribution library.",
  },
  FRAGMENT_LIMIT: {
    meaning:
      "Too many long messages come at once. Some from the address that sends most are refused, or one of its connections is closed.",
    cure: "Send fewer at once, or raise the limit that the message names.",
  },
  TICK_TIMEOUT: {
    meaning: "A peer sent nothing for the whole tick time; its connection is closed.",
    cure: "Check that node and the network; set the same `net_ticktime` on both.",
  },
  BACKLOG_EXCEEDED: {
    meaning:
      "More than `maxBacklogBytes` (in a bridge: the limit `backlog`) wait for a peer; its connection is closed.",
    cure: "Await `writable`, or send less; check the load and the network of that node.",
  },
  PEER_STALLED: {
    meaning: "A peer read nothing for `stallMs` while data waits; its connection is closed.",
    cure: "Check that node and the network, then connect again.",
  },
  CONNECTION_CLOSED: {
    meaning: "The connection was closed or lost.",
    cure: "Look for the reason in the peer's log; connect again.",
  },
  CONNECTION_REPLACED: {
    meaning: "The node connected again.",
    cure: "Use the new connection.",
  },
  INTERNAL_ERROR: {
    meaning: "A bug of Isthmus has closed the connection.",
    cure: "Report it with its `cause`.",
  },
  NODE_CLOSED: {
    meaning: "This node was closed.",
    cure: "Start a new node.",
  },
  NODE_NAME_TAKEN: {
    meaning: "A node is connected with another node that has the name of this one.",
    cure: "Stop the other node, or give one of them another name.",
  },
  NODE_IS_SELF: {
    meaning: "The name is that of this node.",
    cure: "Connect to another node.",
  },
  LISTEN_FAILED: {
    meaning: "The node cannot listen on the address.",
    cure: "Choose another address or port.",
  },
  NAME_TAKEN: {
    meaning: "The name belongs to another process, or the function is exposed already.",
    cure: "Unregister the name first, or choose another.",
  },
  NO_PROCESS: {
    meaning: "No such process (`noproc`).",
    cure: "Check the name, and that the process is started.",
  },
  NO_CONNECTION: {
    meaning: "The connection failed or was lost (`noconnection`); `cause` has the reason.",
    cure: "Check that the node is running and reachable.",
  },
  CALL_TIMEOUT: {
    meaning: "No answer arrived in time.",
    cure: "Check the called process; raise `timeoutMs`.",
  },
  CALL_EXIT: {
    meaning: "The called process exited; `context.reason` is its exit reason.",
    cure: "Look for the cause in that node's log.",
  },
  PROCESS_DEAD: {
    meaning: "The process has exited.",
    cure: "Spawn a new process.",
  },
  RECEIVE_TIMEOUT: {
    meaning: "No matching message arrived in time.",
    cure: "Check the sender; raise `timeoutMs`.",
  },
  MAILBOX_FULL: {
    meaning: "Messages or events were lost, because they were not read fast enough.",
    cure: 'Read faster; raise `mailboxLimit` or `maxQueuedEvents`; or set `mailboxOverflow: "pause"`.',
  },
  OPTION_INVALID: {
    meaning: "An option or argument has an invalid value.",
    cure: "Correct what the message names.",
  },
  RPC_FAILED: {
    meaning: "The remote function raised an error; `context.reason` is its reason.",
    cure: "Correct the call or the function.",
  },
  SPAWN_REFUSED: {
    meaning: "The node did not spawn the process; `context.reason`: `notsup`, `badopt`, `system_limit`.",
    cure: "`notsup`: use `rpc`; `badopt`: correct the options; `system_limit`: raise that node's process limit.",
  },
  SYS_REFUSED: {
    meaning: "A process answered a `sys` request with an error; `context.reason` is the answer.",
    cure: "Check the callbacks of that process.",
  },
  PROCESS_LIMIT: {
    meaning: "There are `maxProcesses` processes.",
    cure: "Raise the limit, or find the code that spawns so many.",
  },
  RELATION_LIMIT: {
    meaning: "A node has more than `maxRelationsPerNode` links and monitors; its connection is closed.",
    cure: "Raise the limit, or find the process that makes so many.",
  },
  RAISED: {
    meaning: "`raise` was called outside of a handler or an exposed function.",
    cure: "Call it in a handler or an exposed function only.",
  },
  REPLY_MALFORMED: {
    meaning: "A process sent an invalid reply, or a handler returned nothing.",
    cure: "Check that the called process is of the right kind.",
  },
} satisfies ErrorFacts;

/** The codes of {@link CORE_ERRORS}. */
export const CORE_ERROR_CODES = codesOf(CORE_ERRORS);

/** One of {@link CORE_ERROR_CODES}. */
export type CoreErrorCode = keyof typeof CORE_ERRORS;

/** Creates an error with one of these codes. */
export const coreError: ErrorOf<CoreErrorCode> = newError;
