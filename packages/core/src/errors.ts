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
      "Too many large messages are arriving at once. Messages from the address that sends the most are refused, or one of its connections is closed.",
    cure: "Send fewer at once, or raise the limit that the message names.",
  },
  TICK_TIMEOUT: {
    meaning: "A peer has been silent for the whole tick time. The connection is closed.",
    cure: "Check that node and the network, and use the same `net_ticktime` on both nodes.",
  },
  BACKLOG_EXCEEDED: {
    meaning:
      "The data waiting to be sent to a peer exceeds `maxBacklogBytes`, which a bridge calls `backlog`. The connection is closed.",
    cure: "Await `writable` or send less, and check that node's load and network.",
  },
  PEER_STALLED: {
    meaning:
      "A peer has read nothing for `stallMs` although data is waiting for it. The connection is closed.",
    cure: "Check that node and the network, then connect again.",
  },
  CONNECTION_CLOSED: {
    meaning: "The connection was closed or lost.",
    cure: "Look for the reason in the peer's log, and connect again.",
  },
  CONNECTION_REPLACED: {
    meaning: "The node connected again.",
    cure: "Use the new connection.",
  },
  INTERNAL_ERROR: {
    meaning: "A bug in Isthmus has closed the connection.",
    cure: "Report it with its `cause`.",
  },
  NODE_CLOSED: {
    meaning: "This node was closed.",
    cure: "Start a new node.",
  },
  NODE_NAME_TAKEN: {
    meaning: "The peer is already connected to another node with the same name as this one.",
    cure: "Stop the other node, or give one of them another name.",
  },
  NODE_IS_SELF: {
    meaning: "The node tried to connect to its own name.",
    cure: "Connect to another node.",
  },
  LISTEN_FAILED: {
    meaning: "The node cannot listen on the address.",
    cure: "Choose another address or port.",
  },
  NAME_TAKEN: {
    meaning: "The name belongs to another process, or the function is already exposed.",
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
    meaning: "No answer arrived in time, or a message could not be sent in time.",
    cure: "Check the called process, or raise `timeoutMs`.",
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
    cure: "Check the sender, or raise `timeoutMs`.",
  },
  MAILBOX_FULL: {
    meaning: "Messages or events were lost, because they were not read fast enough.",
    cure: 'Read faster, raise `mailboxLimit` or `maxQueuedEvents`, or set `mailboxOverflow: "pause"`.',
  },
  OPTION_INVALID: {
    meaning: "An option or argument has an invalid value.",
    cure: "Correct the option or argument that the message names.",
  },
  RPC_FAILED: {
    meaning: "The remote function raised an error; `context.reason` is its reason.",
    cure: "Correct the call or the function.",
  },
  SPAWN_REFUSED: {
    meaning: "The node did not spawn the process. `context.reason` is `notsup`, `badopt` or `system_limit`.",
    cure: "For `notsup`, use `rpc`. For `badopt`, correct the options. For `system_limit`, raise that node's process limit.",
  },
  SYS_REFUSED: {
    meaning: "A process answered a `sys` request with an error; `context.reason` is the answer.",
    cure: "Check the callbacks of that process.",
  },
  PROCESS_LIMIT: {
    meaning: "This node has reached its limit of `maxProcesses` processes.",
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
