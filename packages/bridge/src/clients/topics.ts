import type { SubscribeResult } from "@isthmus/core/internal";
import type { Session } from "./session.ts";

export const MAX_TOPICS = { client: 250_000, cluster: 1_000_000 };
/** A topic counts once for each piece of this size, so that the limits bound the memory. */
const TOPIC_BYTES = 100;
const NOBODY: readonly Session[] = [];

/** Which clients of one cluster have subscribed to which topics. */
export class Topics {
  /**
   * By PubSub and topic. An array is never changed, so a waiting event keeps the readers that it had when it
   * arrived.
   */
  readonly #readers = new Map<string, Map<string, readonly Session[]>>();
  #weight = 0;

  readers(pubSub: string, topic: string): readonly Session[] {
    return this.#readers.get(pubSub)?.get(topic) ?? NOBODY;
  }

  /** @returns `limit` if the client or its cluster has too many topics */
  add(session: Session, pubSub: string, topic: string): SubscribeResult {
    const own = session.topics.get(pubSub) ?? new Set();
    if (own.has(topic)) return "ok";

    const weight = weightOf(topic);
    if (session.weight + weight > MAX_TOPICS.client || this.#weight + weight > MAX_TOPICS.cluster)
      return "limit";

    session.weight += weight;
    this.#weight += weight;
    session.topics.set(pubSub, own.add(topic));

    const byTopic = this.#readers.get(pubSub) ?? new Map<string, readonly Session[]>();
    this.#readers.set(pubSub, byTopic.set(topic, this.readers(pubSub, topic).concat(session)));
    return "ok";
  }

  remove(session: Session, pubSub: string, topic: string): void {
    const own = session.topics.get(pubSub);
    if (!own?.has(topic)) return;

    own.delete(topic);
    session.weight -= weightOf(topic);
    this.#weight -= weightOf(topic);

    const others = this.readers(pubSub, topic).filter((reader) => reader !== session);
    if (others.length > 0) this.#readers.get(pubSub)?.set(topic, others);
    else this.#readers.get(pubSub)?.delete(topic);
  }

  removeAll(session: Session): void {
    for (const [pubSub, topics] of session.topics)
      for (const topic of topics) this.remove(session, pubSub, topic);
  }
}

function weightOf(topic: string): number {
  return Math.max(1, Math.ceil(Buffer.byteLength(topic) / TOPIC_BYTES));
}
