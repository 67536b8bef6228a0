import { boundedLogger, type Clock, type Logger } from "@isthmus/wire";
import { type Decision, REASONS, VERDICT } from "../policy/decision.ts";
import { type AuditRecord, Denials, reasonLabel } from "./denials.ts";
import type { Traffic } from "./traffic.ts";

/** A signal that can describe itself for the log. */
export interface Described {
  describe(): AuditRecord;
  /** The counters of its route, whose name labels the denial in metrics. */
  readonly traffic?: Traffic | undefined;
}

/** Identical records are logged at most once in this interval, with a count of the repeats. */
const REPEAT_MS = 30_000;
/** The maximum number of distinct records to remember. It is needed because a peer can make up names. */
const MAX_KINDS = 1000;

const OUTCOMES = {
  denied: { level: "warn", message: "signal denied" },
  /** `policy_mode: log` */
  noted: { level: "warn", message: "signal would be denied" },
  /** `audit: true` */
  allowed: { level: "info", message: "signal allowed" },
  /** An `allow` with `mode: log` */
  missed: { level: "info", message: "signal would be allowed" },
} as const;

/** Applies the decisions of the policy, counts them, and logs denied signals. */
export class AuditLog {
  /** Number of denied signals. */
  total = 0;
  /** Number of signals that crossed only because of `policy_mode: log`, or of a rule with `mode: log`. */
  noted = 0;
  /** `policy_mode: log` */
  dryRun = false;
  readonly denials: Denials;
  /** A rate-limited logger for anything that a peer can trigger at will. */
  readonly logger: Logger;
  readonly #kinds = new Map<string, { since: number; count: number }>();
  readonly #clock: Clock;

  constructor(logger: Logger, clock: Clock) {
    // Bound the rate of log lines, because a peer can invent names and each would be logged.
    this.logger = boundedLogger(logger, clock);
    this.#clock = clock;
    this.denials = new Denials(clock);
  }

  /**
   * Applies a decision to one signal, which uses up the rule's rate. With `policy_mode: log` a denied signal becomes an allowed one.
   * @param size of the body in bytes; 0 for a signal without a body
   * @param found bits of `FOUND` for the content of the body
   * @param signal described only when the decision is logged
   * @returns one of `VERDICT`
   */
  apply(decision: Decision, size: number, found: number, signal: Described): number {
    const verdict = this.#apply(decision, size, found, signal);
    for (const tried of decision.tried) this.#try(tried, verdict, size, found, signal);
    return verdict;
  }

  /** Counts what a rule with `mode: log` would have done, and logs it if that differs from what was done. */
  #try(decision: Decision, actual: number, size: number, found: number, signal: Described): void {
    const verdict = judge(decision, size, found);
    const allows = verdict === VERDICT.ALLOWED;
    decision.tally[allows ? "allowed" : "denied"]++;
    if (allows === (actual === VERDICT.ALLOWED)) return;
    const record = recordOf(decision, verdict, signal);
    if (allows) this.#log("missed", record);
    else this.#note(record);
  }

  #note(record: AuditRecord): void {
    this.noted++;
    this.denials.remember({ ...record, forwarded: true });
    this.#log("noted", record);
  }

  #apply(decision: Decision, size: number, found: number, signal: Described): number {
    const verdict = judge(decision, size, found);
    const { rule } = decision;
    if (verdict === VERDICT.ALLOWED) {
      decision.tally.allowed++;
      if (decision.audit) this.#log("allowed", { ...signal.describe(), rule });
      return verdict;
    }
    decision.tally.denied++;
    const record = recordOf(decision, verdict, signal);
    if (!this.dryRun) return this.deny(record, signal.traffic?.name, verdict);
    this.#note(record);
    return VERDICT.ALLOWED;
  }

  /**
   * Logs a signal that is denied in every policy mode.
   * @param name the exported name, for metrics
   * @param why the metrics label for the reason. Pass it if the record's `reason` can be arbitrary text.
   * @returns `verdict`
   */
  deny(
    record: AuditRecord,
    name?: string,
    verdict: number = VERDICT.DENIED,
    why = reasonLabel(record, verdict),
  ): number {
    this.total++;
    this.denials.add(record, why, name);
    this.#log("denied", record);
    return verdict;
  }

  #log(outcome: keyof typeof OUTCOMES, record: AuditRecord): void {
    const { cluster, mirror, to, rule, reason, operation, target } = record;
    const kind = `${outcome} ${cluster} ${mirror} ${to} ${rule} ${reason} ${operation} ${target}`;
    const now = this.#clock.now();
    const seen = this.#kinds.get(kind);
    if (seen !== undefined && now - seen.since < REPEAT_MS) {
      seen.count++;
      return;
    }
    if (seen === undefined && this.#kinds.size >= MAX_KINDS) {
      const oldest = this.#kinds.keys().next();
      if (!oldest.done) this.#kinds.delete(oldest.value);
    }
    this.#kinds.delete(kind);
    this.#kinds.set(kind, { since: now, count: 1 });
    const { level, message } = OUTCOMES[outcome];
    this.logger[level](
      {
        ...record,
        ...(seen !== undefined && seen.count > 1 ? { repeated: seen.count } : {}),
        total: outcome === "noted" ? this.noted : this.total,
      },
      message,
    );
  }
}

/** Limits apply to messages, not to monitors and links. */
function judge(decision: Decision, size: number, found: number): number {
  if (size > 0) return decision.judge(size, found);
  return decision.allows ? VERDICT.ALLOWED : VERDICT.DENIED;
}

function recordOf({ rule }: Decision, verdict: number, signal: Described): AuditRecord {
  const isLimit = verdict !== VERDICT.ALLOWED && verdict !== VERDICT.DENIED;
  return { ...signal.describe(), rule, ...(isLimit && { reason: REASONS[verdict]! }) };
}
