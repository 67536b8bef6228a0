/** The log fields of one signal. They never contain its message. */
export interface AuditRecord {
  /** The sending cluster. */
  readonly cluster: string;
  /** The receiving cluster, if known. */
  readonly to?: string | undefined;
  /** The sending node. */
  readonly node: string;
  /** The mirror that received the signal; missing for the bridge's own node. */
  readonly mirror?: string;
  /** One of `OPERATIONS`. */
  readonly operation: string;
  /** The registered name, the function, or the process. */
  readonly target: string;
  /** The rule that decided; missing when no route exports the name. */
  readonly rule?: string;
  /** Why the signal was denied, if the cause was not its operation or target. */
  readonly reason?: string;
}

/** Denied signals of one kind. */
export interface Denial extends AuditRecord {
  readonly count: number;
  /** Seconds since the last one. */
  readonly secondsAgo: number;
  /** Set if the signals were forwarded anyway because of `policy_mode: log`. */
  readonly forwarded?: true;
}
