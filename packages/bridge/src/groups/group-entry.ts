import { isIsthmusError, type Logger } from "@isthmus/wire";
import { type Grant, grantOfGroup } from "../plan/grants.ts";
import type { GroupOptions } from "../plan/options.ts";
import { anyMatches, groupPattern, type Pattern } from "../plan/pattern.ts";
import { pubSubOf } from "../plan/pub-subs.ts";

/** The default of {@link GroupOptions.maxMembers}. */
const DEFAULT_MAX_MEMBERS = 100_000;
/** The default of {@link GroupOptions.maxMembersPerGroup}. */
const DEFAULT_MAX_MEMBERS_PER_GROUP = 10_000;

/** What the status reports about one entry of `groups`. */
export interface GroupStatus {
  readonly from: string;
  readonly to: string;
  readonly scope: string;
  /** Patterns of group names. */
  readonly groups: readonly string[];
  readonly mode: "members" | "fan_out";
  /** Number of exported groups. */
  readonly shared: number;
  /** The number of members in the exported groups. A process that joined twice counts twice. */
  readonly members: number;
  /**
   * The number of members that were not exported because of a limit, counted since the entry was configured.
   */
  readonly leftOut: number;
  /** Set while some of those members are still missing from their groups. */
  readonly isIncomplete?: true;
  /** Which of the entry's two clusters have no connected node that runs the `pg` scope. */
  readonly withoutScope: readonly string[];
  /** Set for the entry of a Phoenix.PubSub. */
  readonly broadcasts?: BroadcastStatus;
}

/** What the status reports about the broadcasts of one Phoenix.PubSub in one direction. */
export interface BroadcastStatus extends Pick<GroupOptions, "topics" | "exceptTopics"> {
  /** The number of broadcasts that stayed at home because of their topic. */
  readonly filtered: number;
  /** The number of broadcasts that were dropped because another site was too slow. */
  readonly dropped: number;
}

/** One entry of `groups`, with compiled patterns and counters. */
export class GroupEntry {
  /** A reload may replace the keys that filter broadcasts, without disturbing the groups. */
  options: GroupOptions;
  /** What the boundary allows for the members. */
  grant: Grant;
  /** The Phoenix.PubSub that the entry forwards. */
  readonly pubSub: string | undefined;
  /** The numbers of groups and memberships that this entry currently exports. */
  groups = 0;
  members = 0;
  readonly #patterns: readonly Pattern[];
  readonly #logger: Logger;
  #leftOut = 0;
  #logged = false;

  constructor(options: GroupOptions, logger: Logger, index = 0) {
    this.options = options;
    this.grant = grantOfGroup(options, index);
    this.pubSub = pubSubOf(options);
    this.#patterns = options.groups.map(groupPattern);
    this.#logger = logger;
  }

  /** Whether one of the entry's patterns matches a group name. `name` is in Erlang syntax. */
  matches(name: string): boolean {
    return anyMatches(this.#patterns, name);
  }

  /**
   * Returns how many of `count` new members still fit into a group of `size`. Logs once when a limit is
   * reached.
   */
  admit(size: number, count: number): number {
    const { maxMembers = DEFAULT_MAX_MEMBERS, maxMembersPerGroup = DEFAULT_MAX_MEMBERS_PER_GROUP } =
      this.options;
    const admitted = Math.max(0, Math.min(count, maxMembers - this.members, maxMembersPerGroup - size));
    this.leaveOut(count - admitted, { maxMembers, maxMembersPerGroup });
    return admitted;
  }

  /** Records a member that could not be exported because the other cluster has reached a limit. */
  notExported(error: unknown): void {
    this.leaveOut(1, isIsthmusError(error) ? { code: error.code, reason: error.message } : {});
  }

  get leftOut(): number {
    return this.#leftOut;
  }

  status(): Omit<GroupStatus, "withoutScope"> {
    const { from, to, scope = "pg", groups, mode = "members" } = this.options;
    const { groups: shared, members } = this;
    return { from, to, scope, groups, mode, shared, members, leftOut: this.#leftOut };
  }

  /** Counts members that are not exported. Logs a warning the first time. */
  leaveOut(count: number, why: Readonly<Record<string, unknown>>): void {
    this.#leftOut += count;
    if (count === 0 || this.#logged) return;
    this.#logged = true;
    const { from, to, scope = "pg" } = this.options;
    this.#logger.warn({ cluster: from, to, scope, leftOut: count, ...why }, "group members left out");
  }
}
