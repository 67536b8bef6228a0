// Samples the daemon's status every five seconds, because one status cannot say when a problem began, that it
// has ended, or what the last minute's traffic was. The result is `recent` in `/status`.

import type { BridgeStatus } from "@isthmus/bridge";
import type { Clock, Logger, Timer } from "@isthmus/wire";
import type { Problem } from "../../console/overview.js";
import { headingOf, isSerious, keyOf, sum } from "../../console/words.js";
import type { Recent, RecordedProblem, WaitingCalls } from "../admin/status.ts";
import { listProblems } from "../status/overview.ts";
import { shortId } from "../status/recent.ts";
import { type Answers, reportOf } from "../status/report.ts";
import { servedRoutes } from "../status/routes.ts";
import { LoopDelay } from "./loop-delay.ts";
import { TrafficHistory } from "./traffic-history.ts";
import { WaitingWatch } from "./waiting-calls.ts";

const SAMPLE_MS = 5000;
/**
 * A sample looks at each node of each function. Beyond this many, samples are rarer, to stay below 1 % of a
 * core.
 */
const NODES_PER_SAMPLE = 8000;
const MAX_SAMPLE_MS = 30_000;
/** The start is watched more closely, so that an incident soon after it is not taken for a part of it. */
const STARTING_SAMPLE_MS = 1000;
/** The start ends once everything works, or else after this time, by which its problems have all appeared. */
const START_MS = 10_000;
const ENDED_MS = 300_000;
/** `IsthmusLogLost` looks at the same period. */
const LOG_LOST_MS = 600_000;
const MAX_ENDED = 20;
const MAX_PROBLEMS = 100;
const MAX_TEXT_LENGTH = 300;
const MAX_DETAILS = 2;
/** A bridge forgets a cause five minutes after its last call, which is no sign that calls work again. */
const EXPIRING_SECONDS = 290;

/** The status without the parts that are made from the samples. */
export type Sampled = Omit<Answers, "problems" | "recent">;

interface Tracked extends Pick<Problem, "cluster" | "nodes" | "secondsAgo"> {
  readonly record: RecordedProblem;
  readonly routes: readonly string[];
  readonly isFromStart: boolean;
  /** How many calls and messages had succeeded on its routes when it began. */
  readonly successes: number;
}

export interface HistoryOptions {
  readonly status: () => Sampled;
  readonly clock: Clock;
  readonly logger: Logger;
  /** @default Date.now */
  readonly dateNow?: () => number;
}

export class History {
  readonly #options: Required<HistoryOptions>;
  readonly #delay: LoopDelay;
  readonly #waitingWatch = new WaitingWatch();
  #traffic: TrafficHistory;
  #waiting: readonly WaitingCalls[] = [];
  #tracked = new Map<string, Tracked>();
  #ended: { readonly at: number; readonly record: Recent["ended"][number] }[] = [];
  #sampledAt: string;
  /** When the bridge was last seen not to be running. Undefined once its start is over. */
  #startingSince: number | undefined;
  /** The total of lost log lines at the last sample. */
  #lostLogLines: number;
  /** When that total last grew. */
  #logLostAt: number;
  /** The lost lines that no longer cause a warning, because ten minutes without a loss have followed. */
  #pastLostLogLines = 0;
  #timer: Timer;

  constructor({ dateNow = Date.now, ...options }: HistoryOptions) {
    const { clock } = options;
    this.#options = { ...options, dateNow };
    this.#delay = new LoopDelay(clock);
    // A reload can add the admin server to a bridge that has been running for long.
    const { bridge, lostLogLines } = options.status();
    this.#traffic = new TrafficHistory(clock.now(), bridge);
    this.#lostLogLines = lostLogLines;
    this.#logLostAt = clock.now();
    this.#sampledAt = new Date(dateNow()).toISOString();
    this.#startingSince = clock.now();
    this.#timer = clock.after(STARTING_SAMPLE_MS, this.#tick);
  }

  recent(bridge: BridgeStatus | undefined): Recent {
    const now = this.#options.clock.now();
    return {
      ...this.#conditions(),
      traffic: bridge && this.#traffic.evidence(bridge, now, this.#delay.freeze),
      problems: Array.from(this.#tracked.values(), ({ record }) => record),
      ended: this.#ended.filter(({ at }) => now - at < ENDED_MS).map(({ record }) => record),
    };
  }

  close(): void {
    this.#timer.cancel();
    this.#delay.close();
  }

  #conditions(): Omit<Recent, "traffic" | "problems" | "ended"> {
    return {
      sampledAt: this.#sampledAt,
      readAt: new Date(this.#options.dateNow()).toISOString(),
      delayMs: this.#delay.delayMs,
      freeze: this.#delay.freeze,
      waiting: this.#waiting,
      pastLostLogLines: this.#pastLostLogLines,
    };
  }

  readonly #tick = (): void => {
    let waitMs = SAMPLE_MS;
    try {
      waitMs = this.#waitAfter(this.#sample());
    } catch (err) {
      // A fault in the views must not stop a bridge that carries calls.
      this.#options.logger.error({ err }, "status not sampled");
    }
    this.#timer = this.#options.clock.after(waitMs, this.#tick);
  };

  #waitAfter({ state, bridge }: Sampled): number {
    const nodes = sum((bridge?.targets ?? []).map((target) => target.nodes.length));
    if (nodes > NODES_PER_SAMPLE) return Math.min(MAX_SAMPLE_MS, (SAMPLE_MS * nodes) / NODES_PER_SAMPLE);
    return this.#startingSince === undefined || state === "standby" ? SAMPLE_MS : STARTING_SAMPLE_MS;
  }

  #sample(): Sampled {
    const { clock, dateNow } = this.#options;
    const now = clock.now();
    const status = this.#options.status();
    const { bridge, readiness, lostLogLines } = status;
    this.#sampledAt = new Date(dateNow()).toISOString();
    if (lostLogLines !== this.#lostLogLines) this.#logLostAt = now;
    this.#lostLogLines = lostLogLines;
    if (now - this.#logLostAt >= LOG_LOST_MS) this.#pastLostLogLines = lostLogLines;
    this.#waiting = bridge === undefined ? [] : this.#waitingWatch.sample(bridge, now);
    if (bridge !== undefined) this.#traffic.sample(bridge, now, this.#sampledAt);
    else {
      // A standby that takes over starts a new bridge, with new counters.
      this.#traffic = new TrafficHistory(now);
      this.#startingSince = now;
    }

    const recent = { ...this.#conditions(), traffic: undefined, problems: [], ended: [] };
    const problems = listProblems([reportOf({ ...status, problems: [], recent })]);
    this.#track(problems, bridge, now);

    if (bridge !== undefined && this.#startingSince !== undefined) {
      const works = readiness.ready && servedRoutes(bridge).length === bridge.targets.length;
      if ((works && !problems.some(isSerious)) || now - this.#startingSince >= START_MS)
        this.#startingSince = undefined;
    }
    return status;
  }

  #track(problems: readonly Problem[], bridge: BridgeStatus | undefined, now: number): void {
    const before = this.#tracked;
    const listed = problems.filter(({ level }) => level !== "usual").slice(0, MAX_PROBLEMS);
    const ids = new Set(listed.map(({ id }) => shortId(id)));
    // A cluster that starts after the bridge goes through several problems before it works.
    const starting = new Set<string | undefined>(
      [...before.values()].flatMap(({ record, cluster, isFromStart }) =>
        isFromStart && isSerious(record) && !ids.has(record.id) ? (cluster ?? []) : [],
      ),
    );
    this.#tracked = new Map(
      listed.map((problem) => {
        const { cluster, nodes = [], secondsAgo, outages = [], degraded = [] } = problem;
        const id = shortId(problem.id);
        const earlier = before.get(id);
        const known = earlier && isSerious(earlier.record) === isSerious(problem) ? earlier : undefined;
        const record = recordOf(problem, id, known?.record.since ?? problem.since ?? this.#sampledAt);
        const isFromStart =
          known?.isFromStart ?? (this.#startingSince !== undefined || starting.has(cluster));
        const routes = [...outages, ...degraded].map(keyOf);
        const successes = known?.successes ?? successesOf(routes, bridge);
        return [id, { record, cluster, nodes, secondsAgo, routes, isFromStart, successes }];
      }),
    );

    const lasting = [...this.#tracked.values()].filter(({ record }) => isSerious(record));
    const ended = [...before.values()]
      .filter((one) => isSerious(one.record) && !one.isFromStart && hasEnded(one, lasting, bridge))
      .map(({ record }) => ({ at: now, record: { ...record, until: this.#sampledAt } }));
    // With too many problems, or with no bridge, one that is no longer listed may well go on.
    const isCertain = lasting.length < MAX_PROBLEMS && this.#startingSince === undefined;
    const isStillOver = ({ record }: (typeof ended)[number]): boolean =>
      !lasting.some((one) => one.record.id === record.id);
    this.#ended = [...(isCertain ? ended : []), ...this.#ended].filter(isStillOver).slice(0, MAX_ENDED);
  }
}

/** A problem that has turned into another one has not ended, as when a cluster loses its last node. */
function hasEnded(
  { record, cluster, nodes = [], routes, secondsAgo, successes }: Tracked,
  lasting: readonly Tracked[],
  bridge: BridgeStatus | undefined,
): boolean {
  if (secondsAgo !== undefined) {
    if (secondsAgo >= EXPIRING_SECONDS) return false;
    // Failures expire one by one, so too few may be left although no call has succeeded.
    if (routes.length > 0 && successesOf(routes, bridge) <= successes) return false;
  }
  // A cluster is back even if the calls that failed meanwhile are still listed.
  const own = new Set(isUnreachable(record) ? [] : routes);
  return !lasting.some((other) => {
    const { id, code } = other.record;
    const isSameCluster = cluster !== undefined && other.cluster === cluster;
    const isItsCrash = code === "node_crashed" && nodes.some((node) => other.nodes?.includes(node));
    return (
      id === record.id ||
      isItsCrash ||
      (isSameCluster && (code === record.code || isUnreachable(other.record))) ||
      other.routes.some((route) => own.has(route))
    );
  });
}

function successesOf(routes: readonly string[], bridge: BridgeStatus | undefined): number {
  if (bridge === undefined || routes.length === 0) return 0;
  const own = new Set(routes);
  return sum(bridge.traffic.map((one) => (one.successful && own.has(keyOf(one)) ? one.successful : 0)));
}

function isUnreachable({ code }: RecordedProblem): boolean {
  return code === "cluster_unreachable" || code === "standby_unreachable";
}

/** Peers choose much of a problem's text, so it is cut short. */
function recordOf(problem: Problem, id: string, since: string): RecordedProblem {
  const { code, level, title, details, affected = [] } = problem;
  // A slice would keep the whole of a long string in memory.
  const cut = (text: string): string =>
    text.length > MAX_TEXT_LENGTH ? `${Buffer.from(text.slice(0, MAX_TEXT_LENGTH))}...` : text;
  const lines = [...affected, ...details].slice(0, MAX_DETAILS).map(cut);
  return { id, code, level, title: cut(`${headingOf(problem)} ${title}`.trimStart()), details: lines, since };
}
