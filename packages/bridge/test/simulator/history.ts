import type { Term } from "@isthmus/etf";
import type { Address } from "./beam.ts";
import type { BeamConnection } from "./beam-connection.ts";
import { now } from "./time.ts";
import type { Routing } from "./topology.ts";

/**
 * A process of the workload, as the checker knows it. Unlike the bridge, the checker always knows who is
 * behind a pid.
 */
export interface Actor {
  readonly label: string;
  readonly process;
  /** The name under which it registered when it started, and the step at which it did. */
  readonly name: string | undefined;
  readonly bornAt: number;
}

/** A message, DOWN or exit signal that a process has sent. Its number travels inside it. */
export interface Sent {
  readonly id: number;
  readonly kind: "message" | "call" | "reply" | "broadcast" | "spawn" | "exit" | "exit2";
  /** How a rule names it, for a message or call. */
  operation?: "call" | "cast" | "info";
  /** For a call, the {@link Relation.number} of its monitor. */
  monitor?: number;
  readonly from: Actor;
  readonly to: Address;
  /** The receiver, if the address is a pid that the sender has learned or the alias of a call. */
  readonly receiver: Actor | undefined;
  /** The sender's connection. Its `peer` is the node name through which the receiver was addressed. */
  readonly connection: BeamConnection;
  readonly step: number;
  readonly at: number;
  /**
   * The receiver's monitors of the sender that had reached the sender's node. See {@link Relation.number}.
   */
  readonly watchedBy: readonly number[];
  /** Whether a link between the two processes had reached the sender's node. */
  readonly isLinked: boolean;
  /** Whether the address is a name on a real node, which had that name. */
  readonly isRegistered: boolean;
  readonly isOversized: boolean;
  readonly isLarge: boolean;
  /** The filling of its body, which must arrive unchanged. */
  readonly padding: Term;
  readonly arrivals: Arrival[];
}

export interface Arrival {
  /** Undefined when the signal reached a node that had no such process. */
  readonly by: Actor | undefined;
  /** The receiver's connection. */
  readonly over?: BeamConnection;
  readonly step: number;
  readonly at: number;
  readonly isUnregistered?: boolean;
}

export interface Fault {
  readonly kind: string;
  readonly node?: string;
  /** The other end, if the fault has broken one connection of `node`. */
  readonly peer?: string;
  readonly clusters?: readonly string[];
  readonly step: number;
  readonly at: number;
}

/** A monitor, link, call or spawn request of a process. */
export interface Relation {
  readonly kind: "monitor" | "link" | "call" | "spawn";
  readonly owner: Actor;
  readonly to: Address;
  readonly target: Actor | undefined;
  readonly step: number;
  request?: Sent;
  /** The first word of a monitor's reference, which the bridge does not change. */
  number?: number;
  /**
   * `answered`, `removed` by its owner, `exited` with the target's own reason, or the atom in its DOWN or
   * exit signal.
   */
  end?: { how: string; step: number; at: number };
}

/** A message to the exported group. The sender sends one part to each member that its own node knows. */
export interface Broadcast {
  readonly from: Actor;
  readonly step: number;
  readonly parts: Sent[];
  /** The real members at that moment. */
  readonly members: Actor[];
}

/** Everything that happened in one run. Events are numbered in steps, because many have the same time. */
export class History {
  readonly sent: Sent[] = [];
  readonly relations: Relation[] = [];
  readonly faults: Fault[] = [];
  readonly broadcasts: Broadcast[] = [];
  /** Each routing, with the steps between which a bridge may have used it. */
  readonly routings: { routing: Routing; from: number; until: number }[] = [];
  /** For each routing, the nodes for which signals were queued when a bridge applied it. */
  readonly queuedAtReload = new Map<Routing, string[]>();
  /** The {@link Relation.number} of each monitor that a bridge held without its request at a reload. */
  readonly aheadOfReload = new Set<number>();
  /** The {@link Relation.number} of each monitor that has arrived at a node. */
  readonly monitored = new Set<number>();
  /** The messages that the bridges have logged. */
  readonly logged = new Set<string>();
  /** Violations that were noticed as they happened. */
  readonly violations: Violation[] = [];
  readonly trace: { at: number; text: () => string; about: readonly Actor[] }[] = [];

  /**
   * Set by `--trace`, which prints each line at once so that it lines up with the output of `ISTHMUS_TRACE`.
   */
  static print: ((line: string) => void) | undefined;

  /**
   * Adds a line to the trace. A line that is about nobody in particular appears in every failure's trace.
   * @returns its step
   */
  note(text: () => string, ...about: (Actor | undefined)[]): number {
    History.print?.(`${now.toFixed(1)} ${text()}`);
    return this.trace.push({ at: now, text, about });
  }

  fault(kind: string, text: string, node?: string, clusters?: readonly string[]): void {
    this.faults.push({ kind, node, clusters, at: now, step: this.note(() => `FAULT ${text}`) });
  }

  connectionFault(kind: string, text: string, node: string, peer: string): void {
    this.faults.push({ kind, node, peer, at: now, step: this.note(() => `FAULT ${text}`) });
  }

  violate(rule: string, text: string, ...about: Actor[]): void {
    this.violations.push({ rule, text, about, step: this.note(() => `VIOLATION ${text}`) });
  }
}

export interface Violation {
  readonly rule: string;
  readonly text: string;
  readonly about: readonly (Actor | undefined)[];
  /** The trace is printed up to here. */
  readonly step: number;
}
