// Which topics of a Phoenix.PubSub cross. Broadcasts, a client's subscriptions and `--explain` all ask here.

import { CLIENT_PROTOCOL } from "@isthmus/core/internal";
import type { BroadcastFilter } from "../plan/pub-subs.ts";

/** Whether a topic crosses, and the entry and key that decide it. */
export interface TopicVerdict {
  readonly entry: string;
  /** Undefined if the topic crosses. */
  readonly stoppedBy: "topics" | "except_topics" | "presence" | undefined;
  /** The entry's pattern that matches the topic. Unlike the topic, it is never a secret. */
  readonly pattern: string | undefined;
}

/**
 * A longer topic is not compared with any pattern. The copy of a message may keep a longer binary elsewhere.
 */
export const MAX_TOPIC_BYTES: number = CLIENT_PROTOCOL.topicBytes;

/** The topics on which trackers exchange the presences of all other topics. */
const TRACKER_TOPICS = "phx_presence:";

/** Whether any entry for the PubSub lets a topic cross. */
export function topicCrosses(filters: readonly BroadcastFilter[], pubSub: string, topic: string): boolean {
  return filters.some((one) => one.pubSub === pubSub && decideTopic(one, topic).stoppedBy === undefined);
}

/** What one entry says about a topic. */
export function decideTopic(filter: BroadcastFilter, topic: string): TopicVerdict {
  const { id: entry, topics, exceptTopics, hasPresence } = filter;
  // Without the mirrors that `presence` adds, a tracker that hears of another would dial its host.
  if (topic.startsWith(TRACKER_TOPICS))
    return { entry, stoppedBy: hasPresence ? undefined : "presence", pattern: `${TRACKER_TOPICS}*` };

  const excepted = exceptTopics.find((one) => one.matches(topic));
  if (excepted !== undefined) return { entry, stoppedBy: "except_topics", pattern: excepted.text };
  const pattern = topics.find((one) => one.matches(topic))?.text;
  return { entry, stoppedBy: pattern === undefined ? "topics" : undefined, pattern };
}
