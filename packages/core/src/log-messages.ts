import type { LogFacts } from "@isthmus/wire/internal";

/** The messages that this package logs, each with its meaning. */
export const CORE_LOG = {
  "PubSub listener failed": {
    meaning: "A listener of your program threw an error. Other listeners are called.",
    cure: "Correct the listener; the error has its stack.",
  },
  "PubSub message ignored": {
    meaning: "A message to the PubSub server has an unknown form.",
  },
  "connection not allowed": {
    meaning: "`peer` allows only some nodes to connect, but not `node`, which may be a mirror.",
    cure: "Allow the name `node` there with `net_kernel:allow/1`.",
  },
  "event loop blocked": {
    meaning: "Your program kept the thread busy for so long that nodes can take the connection for dead.",
    cure: "Move long work to a worker thread.",
  },
  "exit callback failed": {
    meaning: "A callback for the end of a process threw an error.",
    cure: "Correct the callback; the error has its stack.",
  },
  "incoming connection refused": {
    meaning: "A node could not connect; `code` says why.",
    cure: "Compare cookies and releases. Without a known `peer`, check who can reach the port.",
  },
  "local signal failed": {
    meaning: "A signal between two processes of this node failed.",
    cure: "Report it with the error.",
  },
  "mailbox full": {
    meaning:
      "A process reads more slowly than messages arrive. Further ones are lost, and the reader gets an error.",
    cure: "Read faster, raise `mailboxLimit`, or set `mailboxOverflow`.",
  },
  "messages lost": {
    meaning: "Messages waited for a node that could not be connected, or too many waited; `code` says why.",
    cure: "Do what `reason` says. Await `writable` when you send much.",
  },
  "peer cannot connect back": {
    meaning:
      "`peer` refuses our connection because it is trying to connect to `node` itself, and a firewall or NAT drops those attempts. The name that sorts last has priority.",
    cure: "Give `node` a name that sorts after `peer`, or make the firewall reject connections instead of dropping them.",
  },
  "pg listener failed": {
    meaning: "A listener of your program threw an error. Other listeners are called.",
    cure: "Correct the listener; the error has its stack.",
  },
  "pg member limit exceeded": {
    meaning: "A node announces more group members than the limit.",
    cure: "Look for the node that joins groups in a loop, or raise the limit.",
  },
  "pg message ignored": {
    meaning: "A message to the scope is not valid, or has a group name that cannot be read.",
    cure: "Check which program runs on that node.",
  },
  "process crashed": {
    meaning: "A handler threw an error, so its process ended.",
    cure: "Correct the handler; the error has its stack.",
  },
  "remote function output": {
    meaning: "A function that this node runs on another one has printed this.",
  },
  "server handler failed": {
    meaning: "A handler threw an error or returned no term. Its caller got the reason; the server lives.",
    cure: "Correct the handler; the error has its stack.",
  },
  "spawn request refused": {
    meaning: "Another node asked this one to run a function, and there is no room for a process.",
    cure: "Raise `maxProcesses`, or look for the node that asks so often.",
  },
  "suspended server dropped message": {
    meaning: "A server is suspended by `sys`, and too many messages wait for it.",
    cure: "Resume the server.",
  },
  "message refused": {
    meaning: "A message of `node` exceeds a limit, or cannot be read. Only this message is lost.",
    cure: "Follow `reason`: send less at once, or raise the limit.",
  },
  "message ignored": {
    meaning: "One of our own servers does not know the message.",
  },
  "message to a missing process": {
    meaning: "No process here has the name to which `node` sent a message.",
    cure: "Register the process, or correct the name in the sender.",
  },
  "remote call failed": {
    meaning:
      "A function that was called without waiting for its result (`erpc:cast`, `rpc:cast`, `spawn`) failed, or is not exposed.",
    cure: "Follow `reason`.",
  },
  "unknown term ignored": {
    meaning:
      "A message has a term that only later releases of Erlang/OTP have. It was dropped, and the connection stays.",
    cure: "Upgrade Isthmus.",
  },
} satisfies LogFacts;
