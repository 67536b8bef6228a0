import type { LogFacts } from "@isthmus/wire/internal";
import { LEASE_LOG } from "./lease/log-messages.ts";

/** The messages that this package logs, each with its meaning. */
export const ISTHMUS_LOG = {
  ...LEASE_LOG,
  "admin request failed": {
    meaning: "The admin server could not answer a request.",
    cure: "Report the error in `err`.",
  },
  "admin server started": {
    meaning: "The admin server listens on `host` and `port`.",
  },
  "became active": {
    meaning: "This bridge holds the lease and has started.",
  },
  "cluster left": {
    meaning: "The local node has left its cluster, as `shutdown.leave` asks for.",
  },
  "cluster not left": {
    meaning:
      "The local node keeps its connections. `global:disconnect()` has failed, which OTP 25.1 and later have.",
    cure: "Stop the node, or update its release.",
  },
  "discovered port or address not used": {
    meaning:
      "Discovery says where a node listens, which `isthmus form` cannot tell a BEAM: that connects to the host in the node's name, and asks epmd.",
    cure: "Run epmd on each host, or start all nodes with the same `-erl_epmd_port`. Then remove `use_port`, `port_path` or `address_path`.",
  },
  "cluster formation failed": {
    meaning: "`isthmus form` could not start its topologies.",
    cure: "Correct the topology that `err` names, then restart.",
  },
  "configuration not reloaded": {
    meaning: "The old configuration stays active. `reason` lists the problems.",
    cure: "Correct the file; `isthmus check` shows each problem.",
  },
  "configuration reloaded": {
    meaning: "The new configuration is active. `restart_required` lists changed keys that need a restart.",
    cure: "Restart the bridge if there are such keys.",
  },
  "configuration warning": {
    meaning: "The configuration is valid, but may open more than you want, or not work as you expect.",
    cure: "Read the message; `isthmus check` shows the line.",
  },
  "discovered nodes changed": {
    meaning: "Discovery has added or removed nodes.",
  },
  "draining connections": {
    meaning: "The bridge waits until links, monitors and calls are finished, for at most `seconds`.",
  },
  "isthmus form started": {
    meaning: "`isthmus form` runs.",
  },
  "isthmus form stopped": {
    meaning: "`isthmus form` has shut down.",
  },
  "isthmus started": {
    meaning: "The bridge runs in all clusters.",
  },
  "isthmus stopped": {
    meaning: "The bridge has shut down.",
  },
  "lease state not read": {
    meaning:
      "The database refuses what the last holder has left; references to its processes are lost. The lease is valid.",
    cure: "Run `GRANT SELECT, INSERT, UPDATE ON isthmus_lease TO` the user.",
  },
  "lease state not saved": {
    meaning: "The database refuses the state that a takeover needs; the lease stays valid.",
    cure: "Run `GRANT SELECT, INSERT, UPDATE ON isthmus_lease TO` the user, or let it create the table.",
  },
  "local node connected": {
    meaning: "`isthmus form` is connected to the local BEAM node.",
  },
  "local node disconnected": {
    meaning: "The local BEAM node has stopped or is not reachable. It is dialled again.",
    cure: "Start the node.",
  },
  "local node not responding": {
    meaning: "The local BEAM node accepts connections, but does not answer calls.",
    cure: "Check the load of the node.",
  },
  "log lines lost": {
    meaning: "So many `lines` of the log could not be written: its disk was full, or its reader stopped.",
    cure: "Make room, or check the program that reads the log.",
  },
  "node connected": {
    meaning: "A node is connected.",
  },
  "node disconnected": {
    meaning: "The connection with a node is lost. Its links and monitors ended with `noconnection`.",
    cure: "Check the node if it should run; `reason` says why. It is dialled again.",
  },
  "node event subscription lost": {
    meaning: "`isthmus form` polls the local node until it is connected again.",
  },
  "node events not available": {
    meaning: "The local node cannot report node events. `isthmus form` polls it.",
  },
  "node list request failed": {
    meaning: "The local node did not return its connections. It is asked again.",
    cure: "Check the load of the node.",
  },
  "node removal postponed": {
    meaning:
      "Discovery has removed a node that still runs. Disconnecting it would make `global` split the cluster.",
    cure: "Stop the removed node.",
  },
  "policy not enforced": {
    meaning: "`policy_mode: log` forwards signals that the policy denies.",
    cure: "Set `policy_mode: enforce` when the log shows no more `signal would be denied`.",
  },
  "reload requested": {
    meaning: "The process received SIGHUP.",
  },
  "removed node disconnected": {
    meaning: "Discovery has removed a node, and it was disconnected.",
  },
  "shutdown failed": {
    meaning: "An error occurred during the shutdown.",
    cure: "Report the error in `err`.",
  },
  "shutdown forced": {
    meaning: "A second signal has ended the process without draining.",
  },
  "shutting down": {
    meaning: "The process received SIGTERM or SIGINT.",
  },
  "start failed": {
    meaning: "The bridge holds the lease, but cannot start. It releases the lease and tries again.",
    cure: "Follow `reason`.",
  },
  "unexpected error": {
    meaning: "An uncaught error has ended the process.",
    cure: "Restart it, and report the error in `err`.",
  },
  "waiting for lease": {
    meaning: "Another bridge is active, or the service of the lease does not answer yet.",
  },
} satisfies LogFacts;
