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
      "Run `isthmus status`, which shows denied calls with their fix, and names that are not registered. With a pool, also read the calling node's log, which says why no bridge took the call.",
  },
  noconnection: NO_NODE,
  nodedown: NO_NODE,
  undef: {
    meaning:
      "The function or something that it calls does not exist, no route or rule allows it, or its arguments contain a struct, atom or fun that may not cross. In the last two cases, the bridge logs `signal denied`.",
    advice: "Run `isthmus status`, which tells these cases apart and shows the fix.",
  },
  timeout: {
    meaning:
      "No reply arrived in time. Either the server is slow, or the network is down and the nodes have not noticed yet.",
    advice:
      'Run `isthmus status`, which names the slow function or server and its node. `isthmus tap "shop -> billing orders"` then shows each call and its reply.',
  },
  system_limit: {
    meaning: "The signal exceeds one of the bridge's limits.",
    advice:
      "Run `isthmus status`, which names the limit. The bridge logs `signal dropped`, or `signal denied` for the `rate` or `max_bytes` of a route or rule.",
  },
  refused: {
    meaning:
      "The call has run, but the policy denied its reply or the process's exit reason, for example because it contains a fun.",
    advice: "Run `isthmus status`, which shows the denied `reply` and says what would allow it.",
  },
  "Invalid challenge reply": {
    meaning: "The two nodes have different cookies. Isthmus reports this as `HANDSHAKE_COOKIE_REJECTED`.",
    advice: "Set the same cookie on both nodes.",
  },
} satisfies LogFacts;
