import { channel } from "node:diagnostics_channel";
import type { IsthmusError } from "@isthmus/wire";

/** The message published on the `connectOk` and `disconnectOk` channels. */
export interface TelemetryDone {
  readonly node: string;
  /** The topologies that list the node. For a disconnect, the topologies that used to list it. */
  readonly topologies: readonly string[];
  readonly durationMs: number;
}

/** The message published on the `connectError` and `disconnectError` channels. */
export interface TelemetryFailed {
  readonly node: string;
  readonly topologies: readonly string[];
  /**
   * Why the operation failed. For a connect, this is the reason that libcluster would report. For a
   * disconnect, it is the error message.
   */
  readonly reason: "unreachable" | "not_part_of_network" | (string & {});
  readonly error: IsthmusError;
}

/** The message published on the `discoveryOk` channel. */
export interface TelemetryDiscovered {
  readonly topology: string;
  /** The number of discovered nodes, including our own node if it was listed. */
  readonly nodes: number;
}

/** The message published on the `discoveryError` channel. */
export interface TelemetryDiscoveryFailed {
  readonly topology: string;
  readonly error: IsthmusError;
}

/** The message published on the `nodeUp` and `nodeDown` channels. */
export interface TelemetryNode {
  readonly node: string;
}

/**
 * The names of our `node:diagnostics_channel` channels. The first four correspond to libcluster's telemetry
 * events, such as `[:libcluster, :connect_node, :ok]`. Messages are created only if a channel has
 * subscribers.
 */
export const TELEMETRY_CHANNELS = {
  /** Our node dialed a node and connected. The message is a {@link TelemetryDone}. */
  connectOk: "isthmus:connect_node:ok",
  /** A connection attempt failed. The message is a {@link TelemetryFailed}. */
  connectError: "isthmus:connect_node:error",
  /** Our node disconnected a node. The message is a {@link TelemetryDone}. */
  disconnectOk: "isthmus:disconnect_node:ok",
  /** A disconnect failed. The message is a {@link TelemetryFailed}. */
  disconnectError: "isthmus:disconnect_node:error",
  /** A strategy reported its nodes. The message is a {@link TelemetryDiscovered}. */
  discoveryOk: "isthmus:discovery:ok",
  /** A strategy reported a failure. The message is a {@link TelemetryDiscoveryFailed}. */
  discoveryError: "isthmus:discovery:error",
  /** A node connected, whichever side dialed. The message is a {@link TelemetryNode}. */
  nodeUp: "isthmus:node:up",
  /** A node disconnected, for any reason. The message is a {@link TelemetryNode}. */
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
