import type { LogFacts } from "@isthmus/wire/internal";

/** The messages that this package logs, each with its meaning. */
export const CORE_LOG = {
  "PubSub listener failed": {
    meaning: "One of your listeners threw an error. The other listeners were still called.",
    advice: "Fix the listener. The logged error includes its stack trace.",
  },
  "PubSub message ignored": {
    meaning: "The PubSub server received a message in an unknown format, and ignored it.",
  },
  "connection not allowed": {
    meaning:
      "The node in the `peer` field accepts only the nodes on its allow list. The name in the `node` field, which may be a mirror, is not on that list.",
    advice: "On the peer, call `net_kernel:allow/1` with the name in the `node` field.",
  },
  "event loop blocked": {
    meaning:
      "Your program blocked the event loop for so long that other nodes may consider the connection dead.",
    advice: "Move long-running work to a worker thread.",
  },
  "exit callback failed": {
    meaning: "A process's exit callback threw an error.",
    advice: "Fix the callback. The logged error includes its stack trace.",
  },
  "incoming connection refused": {
    meaning: "Another node could not connect to this node. The `code` field says why.",
    advice:
      "Check that both nodes use the same cookie, and that the peer's OTP release is supported. If the `peer` field is missing or names a node that you do not know, check who can reach the port.",
  },
  "exposed function failed": {
    meaning: "A function that you have exposed threw an error, so the remote call failed.",
    advice: "Fix the function. The logged error includes its stack trace.",
  },
  "server dropped cast": {
    meaning: "A cast was dropped because its server is stopping, or because the server's queue is full.",
    advice: "Raise `concurrency` or `maxQueued`, or use a call, whose sender learns that it was refused.",
  },
  "local signal failed": {
    meaning: "An error occurred while delivering a signal between two processes on this node.",
    advice: "Report this as a bug, and include the error.",
  },
  "mailbox full": {
    meaning:
      "A process reads more slowly than messages arrive. New messages are dropped, and the process's next `receive` fails.",
    advice: "Read faster, raise `mailboxLimit`, or set `mailboxOverflow`.",
  },
  "messages lost": {
    meaning:
      "Queued messages were dropped because the receiving node could not be reached or the queue was full. The `code` field gives the cause.",
    advice:
      "Follow the advice in the `reason` field. If you send a lot, await `node.writable()` between messages.",
  },
  "peer cannot connect back": {
    meaning:
      "This node (`node`) and another node (`peer`) are trying to connect to each other at the same time. The peer's attempt has priority because its name sorts last, but a firewall or NAT drops that attempt.",
    advice:
      "Give this node a name that sorts after the peer's name, or make the firewall reject connections instead of dropping them.",
  },
  "pg listener failed": {
    meaning: "One of your listeners threw an error. The other listeners were still called.",
    advice: "Fix the listener. The logged error includes its stack trace.",
  },
  "pg member limit exceeded": {
    meaning:
      "A node announced more group members than the limit allows. If a bridge logs this with `maxMembers: 2048`, it has ignored members of an untrusted node's groups that it does not export, which does no harm.",
    advice: "Check whether that node joins groups in a loop, or raise the limit.",
  },
  "pg message ignored": {
    meaning: "The `pg` scope received a message that is invalid, or whose group name cannot be decoded.",
    advice: "Check which program runs on the node that sent the message.",
  },
  "process crashed": {
    meaning: "A handler threw an error, so its process ended.",
    advice: "Fix the handler. The logged error includes its stack trace.",
  },
  "remote function logged": {
    meaning:
      "Another node forwarded a log message to this node, usually from a function that this node called there. The `text` field holds the message.",
  },
  "remote function output": {
    meaning:
      "This node called a function on another node, and the function printed the output in the `text` field.",
  },
  "server handler failed": {
    meaning:
      "A handler threw an error or returned a value that is not a term. If the handler was answering a call, the call failed. The server keeps running.",
    advice: "Fix the handler. The logged error includes its stack trace.",
  },
  "spawn request refused": {
    meaning: "Another node asked this node to run a function, but this node has reached its process limit.",
    advice: "Raise `maxProcesses`, or find the node that sends so many requests.",
  },
  "suspended server dropped message": {
    meaning:
      "A message was dropped because its server is suspended (`sys:suspend`) and the server's queue is full.",
    advice: "Resume the server with `sys:resume`.",
  },
  "message refused": {
    meaning:
      "A message from another node exceeds a limit or cannot be decoded. The message was dropped, and the connection stays up.",
    advice: "Follow the advice in the `reason` field.",
  },
  "message ignored": {
    meaning: "One of the node's built-in servers received a message that it does not handle.",
  },
  "message to a missing process": {
    meaning: "Another node sent a message to a name that is not registered on this node.",
    advice: "Register the process, or correct the name in the sender.",
  },
  "remote call failed": {
    meaning:
      "Another node started a function on this node with `erpc:cast`, `rpc:cast` or `spawn`. The function failed or is not exposed.",
    advice: "Follow the advice in the `reason` field.",
  },
  "unknown term ignored": {
    meaning:
      "A message contains a term from a newer Erlang/OTP release. The message was dropped, and the connection stays up.",
    advice: "Upgrade Isthmus.",
  },
} satisfies LogFacts;
