import type { LogFacts } from "@isthmus/wire/internal";

/** The messages that this package logs, each with its meaning. */
export const CORE_LOG = {
  "PubSub listener failed": {
    meaning: "One of your listeners threw an error. The other listeners were still called.",
    cure: "Fix the listener. The logged error includes its stack trace.",
  },
  "PubSub message ignored": {
    meaning: "The PubSub server received a message in an unknown format, and ignored it.",
  },
  "connection not allowed": {
    meaning: "`peer` accepts only certain nodes, and `node` (which may be a mirror) is not one of them.",
    cure: "On `peer`, call `net_kernel:allow/1` with the name in `node`.",
  },
  "event loop blocked": {
    meaning:
      "Your program blocked the event loop for so long that other nodes may consider the connection dead.",
    cure: "Move long-running work to a worker thread.",
  },
  "exit callback failed": {
    meaning: "A process's exit callback threw an error.",
    cure: "Fix the callback. The logged error includes its stack trace.",
  },
  "incoming connection refused": {
    meaning: "Another node could not connect to this one. `code` says why.",
    cure: "Check that both nodes use the same cookie, and that the peer's OTP release is supported. If `peer` is missing or unknown to you, check who can reach the port.",
  },
  "local signal failed": {
    meaning: "An error occurred while delivering a signal between two processes on this node.",
    cure: "Report this as a bug, and include the error.",
  },
  "mailbox full": {
    meaning:
      "A process reads more slowly than messages arrive. New messages are dropped, and the reader gets an error.",
    cure: "Read faster, raise `mailboxLimit`, or set `mailboxOverflow`.",
  },
  "messages lost": {
    meaning:
      "Queued messages were dropped because their node could not be reached or the queue was full. `code` says which.",
    cure: "Follow the advice in `reason`. If you send a lot, await `writable` for backpressure.",
  },
  "peer cannot connect back": {
    meaning:
      "`peer` refuses our connection because it is trying to connect to `node` itself, and a firewall or NAT drops those attempts. When two nodes connect to each other at the same time, the node whose name sorts last wins.",
    cure: "Give `node` a name that sorts after `peer`, or make the firewall reject connections instead of dropping them.",
  },
  "pg listener failed": {
    meaning: "One of your listeners threw an error. The other listeners were still called.",
    cure: "Fix the listener. The logged error includes its stack trace.",
  },
  "pg member limit exceeded": {
    meaning: "A node announced more group members than the limit allows.",
    cure: "Look for the node that joins groups in a loop, or raise the limit.",
  },
  "pg message ignored": {
    meaning: "The `pg` scope received a message that is invalid, or whose group name cannot be decoded.",
    cure: "Check which program runs on the node that sent it.",
  },
  "process crashed": {
    meaning: "A handler threw an error, so its process ended.",
    cure: "Fix the handler. The logged error includes its stack trace.",
  },
  "remote function output": {
    meaning: "A function that this node called on another node printed this output.",
  },
  "server handler failed": {
    meaning:
      "A handler threw an error or returned a value that is not a term. The caller received the reason, and the server keeps running.",
    cure: "Fix the handler. The logged error includes its stack trace.",
  },
  "spawn request refused": {
    meaning: "Another node asked this one to run a function, but the process limit has been reached.",
    cure: "Raise `maxProcesses`, or find the node that sends so many requests.",
  },
  "suspended server dropped message": {
    meaning:
      "A message was dropped because its server is suspended (`sys:suspend`) and the server's queue is full.",
    cure: "Resume the server with `sys:resume`.",
  },
  "message refused": {
    meaning:
      "A message from `node` exceeds a limit or cannot be decoded. The message was dropped, and the connection stays up.",
    cure: "Send smaller messages, or raise the limit that `reason` names.",
  },
  "message ignored": {
    meaning: "One of the node's built-in servers received a message that it does not handle.",
  },
  "message to a missing process": {
    meaning: "`node` sent a message to a name that is not registered here.",
    cure: "Register the process, or correct the name in the sender.",
  },
  "remote call failed": {
    meaning:
      "A function that was called without waiting for its result (`erpc:cast`, `rpc:cast`, `spawn`) failed, or is not exposed.",
    cure: "Follow the advice in `reason`.",
  },
  "unknown term ignored": {
    meaning:
      "A message contains a term from a newer Erlang/OTP release. The message was dropped, and the connection stays up.",
    cure: "Upgrade Isthmus.",
  },
} satisfies LogFacts;
