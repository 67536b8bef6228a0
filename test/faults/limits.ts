/** The time limits of all nodes and bridges of a test. */
export interface Limits {
  /** Seconds without a sign of life after which a node or a bridge counts as lost. */
  readonly tickSeconds: number;
  readonly setupSeconds: number;
  /** The `limits` of a site, as YAML. */
  readonly trunk: string;
}

/**
 * For the faults that wait for a limit to expire. A silent wire is given up long before nodes count as lost,
 * and the grace time lasts until a wire can be back.
 */
export const SHORT_LIMITS: Limits = {
  tickSeconds: 4,
  setupSeconds: 3,
  trunk: "{ keep_alive_ms: 400, silence_ms: 1500, handshake_ms: 1000, grace_ms: 8000 }",
};

/** For all other faults, so that a stall of the machine closes no connection. */
export const LONG_LIMITS: Limits = {
  tickSeconds: 60,
  setupSeconds: 30,
  trunk: "{ keep_alive_ms: 400, silence_ms: 30000, handshake_ms: 30000, grace_ms: 60000 }",
};
