import { setTimeout as sleep } from "node:timers/promises";
import type { OtpRelease } from "../support/otp.ts";
import { type Clusters, JUDGES, type Side, startClusters, startReader } from "./clusters.ts";
import { recordedTerms } from "./corpus.ts";
import { Feed } from "./feed.ts";
import type { Allowed } from "./inputs.ts";
import { Tally } from "./tally.ts";

/** What a round runs with. */
export interface Setup {
  readonly seed: number;
  readonly allowed: Allowed;
  readonly releases: Readonly<Record<Side, OtpRelease>>;
}

/** One input, as it can be sent again. */
export interface Example extends Setup {
  readonly from: Side;
  readonly judge: string;
  readonly index: number;
}

/** What must not happen, how often it did, and the first input that did it. */
export interface Failure {
  readonly what: string;
  count: number;
  readonly example: Example | undefined;
  /** The frame of that input and the message in it, as hexadecimal digits. */
  readonly frame?: string;
  readonly body?: string;
  /** The messages that the judge received for that input. */
  readonly came?: string | undefined;
}

/** Inputs of a connection between two looks at whether all is well, and when a culprit is searched. */
const CHUNK = 10_000;
const STEP = 64;
/** Between the numbers of the inputs of rough connections. */
const APART = 2 ** 26;
/** Most characters of a line in a report. */
const SHOWN = 1500;

/** Sends random messages between clusters, both ways, and gathers what went wrong. */
export class Fuzzer {
  readonly tally = new Tally();
  readonly failures = new Map<string, Failure>();
  /** Rounds that ended early: a connection was lost that must not be, or a VM has stopped. */
  broken = 0;
  readonly #recorded = recordedTerms();

  /**
   * Sends the inputs from `first` to `end` each way, and wrong frames over other connections all the while.
   */
  async round(setup: Setup, first: number, end: number): Promise<void> {
    const clusters = await startClusters(setup);
    const places = (["a", "b"] as const).flatMap((from) => JUDGES.map((judge) => ({ from, judge })));
    const feeds = places.map((place) => ({
      ...place,
      feed: this.#feed(clusters, { ...setup, ...place }),
      first,
    }));
    const right = feeds.filter(({ feed }) => !feed.rough);
    const rough = feeds.filter(({ feed }) => feed.rough);
    rough.forEach(({ feed }, i) => {
      feed.next = first + (i + 1) * APART;
    });
    try {
      for (let at = first; at < end; at += CHUNK) {
        const chunkEnd = Math.min(at + CHUNK, end);
        for (const one of feeds) one.first = one.feed.rough ? one.feed.next : at;
        let running = true;
        const sent = Promise.all(right.map(({ feed }) => feed.run(at, chunkEnd)));
        const others = Promise.all(
          rough.map(async ({ feed }) => {
            while (running) await feed.single(feed.next);
          }),
        );
        const problems = await untilBroken(clusters, sent);
        running = false;
        if (problems.length > 0) {
          for (const { feed } of feeds) feed.close();
          await Promise.allSettled([sent, others]);
          this.broken++;
          // answers were lost with the connection, so that the other complaints may be false
          for (const { feed } of feeds) feed.forgetLosses();
          await clusters.stop();
          await this.#findCulprit(setup, feeds, problems.join("; "));
          return;
        }
        await Promise.all([sent, others]);
      }
    } finally {
      for (const { feed, from, judge } of feeds) {
        for (const { index, what, came } of feed.complaints) {
          this.#fail(what, { ...setup, from, judge, index }, feed, came);
        }
        feed.close();
      }
      await clusters.stop();
    }
  }

  /** Sends one input again. Returns what was wrong with it. */
  async replay(example: Example): Promise<string[]> {
    const clusters = await startClusters(example);
    try {
      const feed = this.#feed(clusters, example);
      const problems = await untilBroken(clusters, feed.single(example.index));
      feed.close();
      return [...feed.complaints.map(({ what }) => what), ...problems];
    } finally {
      await clusters.stop();
    }
  }

  /** Sends the inputs again, few at a time and then one by one, until the same happens. */
  async #findCulprit(setup: Setup, feeds: readonly Suspect[], what: string): Promise<void> {
    // wrong frames are the likelier cause, and far fewer
    let suspects = feeds.toSorted((one, other) => +other.feed.rough - +one.feed.rough).map(rangeOf);
    for (const step of [STEP, 1]) {
      const found = await this.#firstBreaking(setup, suspects, step);
      if (found === undefined) {
        this.#fail(`${what} (no single input does it)`, undefined);
        return;
      }
      suspects = [found];
    }
    const { from, judge, first, feed } = suspects[0]!;
    this.#fail(what, { ...setup, from, judge, index: first }, feed);
  }

  /** Which of these inputs, `step` at a time, break something. */
  async #firstBreaking(setup: Setup, suspects: readonly Range[], step: number): Promise<Range | undefined> {
    const clusters = await startClusters(setup);
    try {
      for (const { from, judge, first, end } of suspects) {
        const feed = this.#feed(clusters, { ...setup, from, judge });
        for (let at = first; at < end; at += step) {
          const stepEnd = Math.min(at + step, end);
          const sent = async (): Promise<void> => {
            for (let i = at; feed.rough && i < stepEnd; i++) await feed.single(i);
            if (!feed.rough) await feed.run(at, stepEnd);
          };
          const problems = await untilBroken(clusters, sent());
          if (problems.length > 0) {
            feed.close();
            return { from, judge, first: at, end: stepEnd, feed };
          }
        }
        feed.close();
      }
      return undefined;
    } finally {
      await clusters.stop();
    }
  }

  #feed(clusters: Clusters, options: Setup & Pick<Example, "from" | "judge">): Feed {
    const { seed, from, judge } = options;
    return new Feed({ clusters, from, judge, seed, recorded: this.#recorded, tally: this.tally });
  }

  #fail(what: string, example: Example | undefined, feed?: Feed, came?: string): void {
    // numbers of processes and the like differ
    const key = what.replace(/\d+/g, "0");
    const known = this.failures.get(key);
    if (known !== undefined) known.count++;
    else this.failures.set(key, { what, count: 1, example, came, ...feed?.describe(example!.index) });
  }

  /**
   * A paragraph for each failure, with the first input that did it, what OTP reads in its message, and what
   * came.
   */
  async report(): Promise<string[]> {
    const failures = [...this.failures.values()];
    if (failures.length === 0) return [];
    const reader = await startReader();
    try {
      const paragraphs: string[] = [];
      for (const { what, count, example, frame = "", body = "", came } of failures) {
        const term = body === "" ? "" : await reader.read(body);
        const lines = [`${count} times: ${what}`, example ? JSON.stringify(example) : "", frame, term];
        if (came !== undefined) lines.push(`The judge received ${came}`);
        paragraphs.push(lines.map((line) => line.slice(0, SHOWN)).join("\n    "));
      }
      return paragraphs;
    } finally {
      await reader.stop();
    }
  }
}

/** A connection, and the first of the inputs that it sent since all was well. */
interface Suspect extends Pick<Example, "from" | "judge"> {
  readonly first: number;
  readonly feed: Feed;
}

interface Range extends Suspect {
  readonly end: number;
}

function rangeOf(suspect: Suspect): Range {
  return { ...suspect, end: suspect.feed.next };
}

/** Waits for `work`, or until something is broken. Returns what; when only `work` failed, why. */
async function untilBroken(clusters: Clusters, work: Promise<unknown>): Promise<string[]> {
  let done = false;
  let failure: string | undefined;
  const finished = work.then(
    () => {
      done = true;
    },
    (error: Error) => {
      failure = error.message;
    },
  );
  for (;;) {
    await Promise.race([finished, sleep(200)]);
    // a BEAM notices a lost connection a little later than the one who waits for an answer
    if (failure !== undefined) await sleep(500);
    const problems = await clusters.problems();
    if (problems.length > 0 || done) return problems;
    if (failure !== undefined) return [failure];
  }
}
