import { isDeepStrictEqual } from "node:util";
import { type Bridge, type BridgeOptions, startBridge, type TakeoverOptions } from "@isthmus/bridge";
import { boundedLogger, type Clock, type Logger, systemClock } from "@isthmus/wire";
import { problemsOf } from "./admin/problems.ts";
import { readiness } from "./admin/readiness.ts";
import type { Admin } from "./admin/server.ts";
import type { DaemonStatus } from "./admin/status.ts";
import { type BridgeConfig, loadConfig } from "./config/config.ts";
import { withoutUndefined } from "./config/schema-types.ts";
import { Reloads } from "./reloads.ts";
import { type Active, type Standby, startStandby } from "./standby.ts";
import { version } from "./version.ts";

/** A bridge and its configuration. With `high_availability` the bridge runs only while it holds the lease. */
export interface Daemon {
  /** The port of the admin server; undefined without `admin` in the configuration. */
  readonly adminPort: number | undefined;
  status(): DaemonStatus;
  /**
   * Reads the configuration again, as on SIGHUP, and applies everything but another lease. If that fails, the old configuration
   * stays, and the log says why.
   * @returns whether the configuration was reloaded
   */
  reload(): Promise<boolean>;
  /** Drains for at most `shutdown.drain_seconds`, then stops. May be called again. */
  stop(): Promise<void>;
}

/** Options of {@link startDaemon}. */
export interface DaemonOptions {
  readonly logger: Logger;
  /** Reads the configuration again. @default from its file */
  readonly load?: () => Promise<BridgeConfig>;
  /** Called with each configuration that was reloaded. */
  readonly onReload?: (config: BridgeConfig) => void;
  /** How many lines the log has lost. @default none */
  readonly lostLogLines?: () => number;
  readonly clock?: Clock;
}

/** The states of a standby, as the status shows them. */
const STATES = {
  standby: "standby",
  starting: "starting",
  active: "running",
  stopping: "stopping",
  stopped: "stopping",
} as const;

/** Starts the daemon of `isthmus run`. It reloads its configuration on SIGHUP. */
export async function startDaemon(config: BridgeConfig, options: DaemonOptions): Promise<Daemon> {
  const { clock = systemClock, load = () => loadConfig(config.file) } = options;
  const { onReload = () => undefined, lostLogLines = () => 0 } = options;
  const logger = boundedLogger(options.logger, clock);
  const daemon = new RunningDaemon(config, { logger, clock, load, onReload, lostLogLines });
  try {
    await daemon.start();
  } catch (error) {
    await daemon.stop();
    throw error;
  }
  return daemon;
}

function countsOf({ routes, mirrors, groups, policy }: BridgeConfig): Readonly<Record<string, number>> {
  const more = { mirrors: mirrors.length, groups: groups.length, rules: policy.length };
  return {
    routes: routes.length,
    ...Object.fromEntries(Object.entries(more).filter(([, count]) => count > 0)),
  };
}

function bridgeOptions(config: BridgeConfig) {
  const { clusters, routes, mirrors, groups, pairs, policy, policyMode, limits, trunk, stateFile } = config;
  const all = { clusters, routes, mirrors, groups, pairs, policy, policyMode, limits, trunk, stateFile };
  return { ...all, tracing: config.tracing } satisfies {
    readonly [Key in keyof BridgeOptions]: BridgeOptions[Key] | undefined;
  };
}

class RunningDaemon implements Daemon {
  readonly #logger: Logger;
  readonly #clock: Clock;
  readonly #options: Required<DaemonOptions>;
  readonly #reloads: Reloads;
  readonly #since: number;
  readonly #version = version();
  #config: BridgeConfig;
  #admin: Admin | undefined;
  /** The configuration of `#admin`. */
  #served: BridgeConfig["admin"];
  #bridge: Bridge | undefined;
  #standby: Standby<Active> | undefined;
  #takeover: TakeoverOptions | undefined;
  #active: Active | undefined;
  #stopping: Promise<void> | undefined;

  constructor(config: BridgeConfig, options: Required<DaemonOptions>) {
    this.#config = config;
    this.#logger = options.logger;
    this.#clock = options.clock;
    this.#options = options;
    this.#reloads = new Reloads({ ...options, reload: () => this.#reload() });
    this.#since = options.clock.now();
  }

  /** The admin server starts first, so that it can report the progress of the start. */
  async start(): Promise<void> {
    const { availability } = this.#config;
    const logger = this.#logger;
    await this.#serve(this.#config.admin);
    if (availability === undefined) this.#active = await this.#startBridge();
    else {
      const lease = availability.open({ logger, clock: this.#clock });
      const secret = availability.secret();
      if (secret !== undefined) this.#takeover = { secret, store: lease };
      const start = (): Promise<Active> => this.#startBridge();
      this.#standby = startStandby({ lease, start, logger, clock: this.#clock });
    }
    this.#watch();
  }

  get adminPort(): number | undefined {
    return this.#admin?.port;
  }

  status(): DaemonStatus {
    const { availability, file, digest, certificates } = this.#config;
    const standby = this.#standby?.status();
    const status = {
      version: this.#version,
      state: this.#state(),
      uptimeSeconds: Math.floor((this.#clock.now() - this.#since) / 1000),
      availability: standby &&
        availability && { ...standby, lease: availability.lease, name: availability.name },
      bridge: this.#bridge?.status(),
      configuration: { file, digest, refused: this.#reloads.refused },
      certificates: certificates.map(({ key, from, to }) => {
        return { key, validFrom: from.toISOString(), expires: to.toISOString() };
      }),
      lostLogLines: this.#options.lostLogLines(),
    };
    return { ...status, problems: problemsOf(status, Date.now()) };
  }

  reload(): Promise<boolean> {
    return this.#reloads.now();
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#reloads.stop(() => this.#stop());
    return this.#stopping;
  }

  #state(): DaemonStatus["state"] {
    if (this.#stopping !== undefined) return "stopping";
    if (this.#standby !== undefined) return STATES[this.#standby.state];
    return this.#active === undefined ? "starting" : "running";
  }

  async #startBridge(): Promise<Active> {
    const config = this.#config;
    const bridge = await startBridge({
      ...withoutUndefined({ ...bridgeOptions(config), takeover: this.#takeover }),
      replacesOthers: config.availability !== undefined,
      logger: this.#logger,
      clock: this.#clock,
    });
    this.#bridge = bridge;
    try {
      // the configuration may have been reloaded during the start
      if (this.#config !== config) await bridge.reload(bridgeOptions(this.#config));
    } catch (error) {
      await bridge.close();
      this.#bridge = undefined;
      throw error;
    }
    this.#logger.info(
      { clusters: Object.keys(this.#config.clusters).length, ...countsOf(this.#config) },
      "isthmus started",
    );
    this.#warnOfLogMode();
    return {
      close: async (lost) => {
        if (lost === undefined) await this.#drain(bridge);
        await bridge.close();
        if (this.#bridge === bridge) this.#bridge = undefined;
      },
    };
  }

  async #drain(bridge: Bridge): Promise<void> {
    const { drainSeconds } = this.#config.shutdown;
    this.#logger.info({ seconds: drainSeconds }, "draining connections");
    await bridge.drain(drainSeconds * 1000);
  }

  #warnOfLogMode(): void {
    if (this.#config.policyMode === "log") this.#logger.warn({ policy_mode: "log" }, "policy not enforced");
  }

  async #reload(): Promise<Readonly<Record<string, unknown>>> {
    const before = this.#config;
    const config = await this.#options.load();
    const { availability } = before;
    try {
      await this.#serve(config.admin);
      await this.#bridge?.reload(bridgeOptions(config));
    } catch (error) {
      await this.#serve(before.admin);
      throw error;
    }
    // the lease decides which bridge is active, so it never changes while this one runs
    this.#config = { ...config, availability };
    this.#watch();
    this.#options.onReload(config);
    this.#warnOfLogMode();
    const isSameLease = config.availability?.fingerprint === availability?.fingerprint;
    if (isSameLease && availability) Object.assign(availability.access(), config.availability?.access());
    return { ...countsOf(config), ...(isSameLease ? {} : { restart_required: ["high_availability"] }) };
  }

  /** Serves the administration there, and nowhere else. */
  async #serve(admin: BridgeConfig["admin"]): Promise<void> {
    if (isDeepStrictEqual(admin, this.#served)) return;
    await this.#admin?.close();
    this.#admin = undefined;
    this.#served = undefined;
    if (admin === undefined) return;
    // what it needs is only read when there is one
    const { startAdmin } = await import("./admin/server.ts");
    this.#admin = await startAdmin({
      ...admin,
      status: () => this.status(),
      readiness: (status, cluster) => readiness(this.#config.clusters, status, cluster),
      tap: (options) => this.#bridge?.tap(options),
      logger: this.#logger,
    });
    this.#served = admin;
  }

  #watch(): void {
    this.#reloads.watch(this.#config.watch ? this.#config.files : []);
  }

  async #stop(): Promise<void> {
    const bridge = this.#bridge;
    await this.#standby?.stop();
    await this.#active?.close();
    await this.#admin?.close();
    this.#logger.info(bridge === undefined ? {} : { denied: bridge.status().denied }, "isthmus stopped");
  }
}
