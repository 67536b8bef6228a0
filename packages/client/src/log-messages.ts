import type { LogFacts } from "@isthmus/wire/internal";

/** The messages that this package logs, each with its meaning. */
export const CLIENT_LOG = {
  "cannot connect": {
    meaning: "The client cannot connect to one of its nodes. It keeps trying.",
    advice: "See `reason` for the cause.",
  },
  "node disconnected": {
    meaning:
      "A node has disconnected. Until the client has reconnected, it sends requests to the other nodes.",
    advice: "If the node was not stopped on purpose, check its log and the network.",
  },
  "events cannot arrive": {
    meaning:
      "No node runs the PubSub, or some nodes broadcast through a bridge of the pool that this client does not reach. A subscription's `ready()` waits meanwhile.",
    advice: "Follow the advice in `reason`.",
  },
  "cannot get a node's events": {
    meaning:
      "A node runs the PubSub, but the client cannot connect to it. The subscriptions go on without that node's events, and get a gap from time to time.",
    advice: 'Let the program reach every node of the cluster, or connect with `subscriptions: "relay"`.',
  },
  "event skipped": {
    meaning: "An event could not be converted to JavaScript. Its subscription gets a gap in its place.",
    advice: "Follow the advice in `reason`.",
  },
  "events may be missed": {
    meaning:
      "A subscription was interrupted. Events that were broadcast during the interruption will not be delivered.",
    advice: "Reload your state in the `onGap` callback.",
  },
  "gap handler failed": {
    meaning:
      "A subscription's `onGap` has failed with a temporary error. It is called again until it succeeds, and the events wait.",
    advice: "If this is no outage, fix the cause in `reason`.",
  },
  "topics not forwarded": {
    meaning:
      "A bridge's file does not list the topics of some running subscriptions, or the bridge has reached its limit on topics. They get a gap when it accepts them again.",
    advice: "Add the topics to the PubSub's entry in the file of every bridge.",
  },
} satisfies LogFacts;
