import { channel } from "node:diagnostics_channel";
import type { IsthmusError } from "@isthmus/wire";

/** Message of the channels `connectOk` and `disconnectOk`. */
export interface TelemetryDone {
  readonly node: string;
  /** The topologies that want the node, or wanted it. */
  readonly topologies: readonly string[];
  readonly durationMs: number;
}

/** Message of the channels `connectError` and `disconnectError`. */
export interface TelemetryFailed {
  readonly node: string;
  readonly topologies: readonly string[];
  /** For a failed connect, libcluster's name for the reason. For a failed disconnect, the error message. */
  readonly reason: "unreachable" | "not_part_of_network" | (string & {});
  readonly error: IsthmusError;
}

/** Message of the channel `discoveryOk`. */
export interface TelemetryDiscovered {
  readonly topology: string;
  /** Number of nodes in the answer, including our own if it is there. */
  readonly nodes: number;
}

/** Message of the channel `discoveryError`. */
export interface TelemetryDiscoveryFailed {
  readonly topology: string;
  readonly error: IsthmusError;
}

/** Message of the channels `nodeUp` and `nodeDown`. */
export interface TelemetryNode {
  readonly node: string;
}

/**
 * Channels of `node:diagnostics_channel`. The first four are libcluster's telemetry events, such as
 * `[:libcluster, :connect_node, :ok]`. Messages are created only for subscribers.
 */
export const TELEMETRY_CHANNELS = {
  /** {@link TelemetryDone}: our node dialed and is connected. */
  connectOk: "isthmus:connect_node:ok",
  /** {@link TelemetryFailed} */
  connectError: "isthmus:connect_node:error",
  /** {@link TelemetryDone} */
  disconnectOk: "isthmus:disconnect_node:ok",
  /** {@link TelemetryFailed} */
  disconnectError: "isthmus:disconnect_node:error",
  /** {@link TelemetryDiscovered} */
  discoveryOk: "isthmus:discovery:ok",
  /** {@link TelemetryDiscoveryFailed} */
  discoveryError: "isthmus:discovery:error",
  /** {@link TelemetryNode}: a node is connected, wanted or not, whichever side dialed. */
  nodeUp: "isthmus:node:up",
  /** {@link TelemetryNode} */
  nodeDown: "isthmus:node:down",
} as const;

interface Messages {
  readonly connectOk: TelemetryDone;
  readonly connectError: TelemetryFailed;
  readonly disconnectOk: TelemetryDone;
  readonly disconnectError: TelemetryFailed;
  readonly discoveryOk: TelemetryDiscovered;
  readonly discoveryError: TelemetryDiscoveryFailed;
  readonly nodeUp: TelemetryNode;
  readonly nodeDown: TelemetryNode;
}

/** Publishes the result of `make` if the channel has subscribers. */
export function publish<K extends keyof Messages>(name: K, make: () => Messages[K]): void {
  const target = channel(TELEMETRY_CHANNELS[name]);
  if (target.hasSubscribers) target.publish(make());
}

/** libcluster's name for the reason why a connect failed. */
export function connectReason(error: IsthmusError): TelemetryFailed["reason"] {
  return error.code === "CONNECT_IGNORED" || error.code === "NODE_CLOSED"
    ? "not_part_of_network"
    : "unreachable";
}
