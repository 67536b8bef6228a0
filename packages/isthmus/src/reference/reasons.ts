import type { LogFacts } from "@isthmus/wire/internal";

const NO_NODE = {
  meaning:
    'No node of the route is connected, or the bridge is down. Or the call did not name the bridge\'s node, as `{MyApp.Orders, :"bridge@10.0.0.5"}` does.',
  cure: "Run `isthmus status`, which lists what is missing.",
};

/** What Erlang programs see when a call through a bridge fails. */
export const REASONS = {
  noproc: {
    meaning: "The process does not exist, or the bridge denied the signal: then its log has `signal denied`.",
    cure: 'Run `isthmus check isthmus.yaml --explain "shop -> billing call orders"`, which says whether the call is allowed, and `isthmus tap "shop -> billing orders"`, which shows the answer of the node. There, `Process.whereis(:orders)` must be a pid.',
  },
  noconnection: NO_NODE,
  nodedown: NO_NODE,
  undef: {
    meaning: "The function does not exist, or no rule allows it: then the log has `signal denied`.",
    cure: 'Run `isthmus check isthmus.yaml --explain "shop -> billing call orders:lookup/1"`, which says whether a rule allows it.',
  },
  timeout: {
    meaning:
      "No answer came in time: the server is slow, or the network is cut and no tick has shown it yet.",
    cure: 'Run `isthmus tap "shop -> billing orders"`, which shows whether the call and its answer cross.',
  },
  system_limit: {
    meaning: "The signal exceeds a limit of the bridge.",
    cure: "Look for its code in the log, and run `isthmus explain CODE`.",
  },
  "Invalid challenge reply": {
    meaning: "The cookies of two nodes differ; Isthmus calls it `HANDSHAKE_COOKIE_REJECTED`.",
    cure: "Set the same cookie on both nodes.",
  },
} satisfies LogFacts;
