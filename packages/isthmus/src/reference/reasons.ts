import type { LogFacts } from "@isthmus/wire/internal";

const NO_NODE = {
  meaning:
    "Either the bridge is down, or none of the route's nodes is connected, or the call went to the wrong node. A call must name the bridge's node, as in `{MyApp.Orders, :\"bridge@10.0.0.5\"}`.",
  advice: "Run `isthmus status` to see which nodes are not connected.",
};

/** The exit reasons and errors that Erlang and Elixir code sees when a call through a bridge fails. */
export const REASONS = {
  noproc: {
    meaning: "The process does not exist, or the bridge denied the signal and logged `signal denied`.",
    advice:
      'Run `isthmus check isthmus.yaml --explain "shop -> billing call orders"` to see whether the call is allowed, and `isthmus tap "shop -> billing orders"` to see what the target node answers. On the target node, `Process.whereis(:orders)` must return a pid.',
  },
  noconnection: NO_NODE,
  nodedown: NO_NODE,
  undef: {
    meaning:
      "The function does not exist, or no route or rule allows it. In the second case, the bridge logs `signal denied`.",
    advice:
      'Run `isthmus check isthmus.yaml --explain "shop -> billing call orders:lookup/1"` to see whether the function is allowed.',
  },
  timeout: {
    meaning:
      "No reply arrived in time. Either the server is slow, or the network is down and the nodes have not noticed yet.",
    advice:
      'Run `isthmus tap "shop -> billing orders"` to see whether the call and its reply cross the bridge.',
  },
  system_limit: {
    meaning: "The signal exceeds one of the bridge's limits.",
    advice:
      "Look for `signal dropped` in the bridge's log, whose `reason` says which limit was reached. A rule's `rate` or `max_bytes` is logged as `signal denied`.",
  },
  refused: {
    meaning:
      "The call has run, but the policy denied its reply or the process's exit reason, for example because it contains a fun.",
    advice:
      "Look for `signal denied` with the operation `reply` in the bridge's log. Its `reason` says which rule would allow it.",
  },
  "Invalid challenge reply": {
    meaning: "The two nodes have different cookies. Isthmus reports this as `HANDSHAKE_COOKIE_REJECTED`.",
    advice: "Set the same cookie on both nodes.",
  },
} satisfies LogFacts;
