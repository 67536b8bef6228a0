// The rows of one cluster's nodes in `isthmus status`.

import type { ClusterStatus } from "@isthmus/bridge";
import { foldedNodes, lossesText, type NodeRow, nodeRows } from "../../../console/nodes.js";
import { duration, size, timeSpan } from "../../../console/words.js";

export function describeNodes(cluster: ClusterStatus): string[] {
  const { shown, folded } = nodeRows(cluster);
  const line = (label: string, text: string): string => `  ${label.padEnd(11)} ${text}`;
  return [
    ...(cluster.connected.length === 0 ? [line("connected", "none")] : []),
    ...shown.map((row, at) =>
      line(row.presence === shown[at - 1]?.presence ? "" : row.presence, describe(row)),
    ),
    ...(folded.length > 0 ? [line("", `and ${foldedNodes(folded)}`)] : []),
  ];
}

function describe({ node, note, facts }: NodeRow): string {
  const name = note === "" ? node : `${node} (${note})`;
  if (facts === undefined) return name;

  const { connectedSeconds, roundTripMs, waitingBytes } = facts;
  const losses = lossesText(facts);
  const lost = losses === undefined ? "no losses" : `in the last hour lost ${losses}`;
  if (connectedSeconds === undefined) return `${name}, ${lost}`;
  const roundTrip = roundTripMs === undefined ? [] : [`round trip ${duration(roundTripMs)}`];
  return [
    `${name} for ${timeSpan(connectedSeconds)}`,
    ...roundTrip,
    `${size(waitingBytes)} waiting`,
    lost,
  ].join(", ");
}
