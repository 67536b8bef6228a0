import type { BridgeStatus } from "@isthmus/bridge";
import type { RefusedReload } from "../run/reloads.ts";
import type { StandbyStatus } from "../run/standby.ts";

/** A certificate that the bridge presents to others. */
export interface CertificateStatus {
  /** The key that configures the certificate, such as `clusters.shop.tls.certificate`. */
  readonly key: string;
  /** The validity period, in ISO 8601 and UTC. */
  readonly validFrom: string;
  readonly expires: string;
}

/** The state of `isthmus run`. It contains no secrets. */
export interface DaemonStatus {
  readonly version: string;
  /** `standby`: another bridge holds the lease. */
  readonly state: "starting" | "running" | "standby" | "stopping";
  readonly uptimeSeconds: number;
  /** Undefined without `high_availability`. */
  readonly availability: (StandbyStatus & { readonly lease: string; readonly name: string }) | undefined;
  /** Undefined unless the bridge is running. */
  readonly bridge: BridgeStatus | undefined;
  readonly configuration: {
    readonly file: string;
    /** The SHA-256 of the active configuration's text, as `sha256sum` prints it. */
    readonly digest: string;
    /** The most recent reload if it failed, and otherwise undefined. */
    readonly refused: RefusedReload | undefined;
  };
  readonly certificates: readonly CertificateStatus[];
  /** The number of log lines that were dropped because the disk was full or the log's reader stalled. */
  readonly lostLogLines: number;
  /** Descriptions of the problems that need attention, other than those that `/readyz` reports. */
  readonly problems: readonly string[];
}
