import { counted } from "../../console/rates.js";
import type { Readiness } from "../admin/readiness.ts";
import type { DaemonStatus } from "../admin/status.ts";
import { printable } from "../log.ts";
import { describeProblems } from "./describe-problems.ts";

type Answered = DaemonStatus & { readonly url: string; readonly readiness: Readiness };

/** The state of one bridge, or why it could not be read. */
export type BridgeAnswer = Answered | { readonly url: string; readonly error: string };

const HEADER = ["bridge", "state", "version", "configuration", "pool", "nodes", "seats"];
/** What all bridges of a pool should have in common. A bridge of an older version may not report all of it. */
const SHARED = {
  versions: ({ version }: Answered) => version,
  configurations: ({ configuration }: Answered) => configuration?.digest.slice(0, 8) ?? "unknown",
  pools: ({ bridge }: Answered) => bridge?.pool?.name ?? "none",
};

/** The text of `isthmus status` for several bridges. The state comes from other processes, so it is escaped. */
export function describeBridges(answers: readonly BridgeAnswer[]): string {
  const answered = answers.filter((one) => "readiness" in one);
  // Only groups need seats.
  const columns = answered.some(({ bridge }) => bridge?.groups.length)
    ? HEADER.length
    : HEADER.indexOf("seats");
  const rows = [HEADER, ...answers.map(rowOf)].map((row) => row.slice(0, columns).map(printable));
  const widths = HEADER.map((_, i) => Math.max(...rows.map((row) => row[i]?.length ?? 0)));
  const table = rows.map((row) =>
    row
      .map((cell, i) => cell.padEnd(widths[i]!))
      .join("  ")
      .trimEnd(),
  );
  const differences = Object.entries(SHARED).flatMap(([what, read]) => {
    const values = [...new Set(answered.map(read))];
    const counts = values.map(
      (value) => `${value} (${counted(answered.filter((one) => read(one) === value).length, "bridge")})`,
    );
    return values.length > 1 ? [`The ${what} differ: ${counts.join(", ")}.`] : [];
  });
  const notes = answers.flatMap(notesOf);
  const problems = answered.flatMap(({ url, bridge }) => describeProblems(bridge, `${url}: `));
  return [
    [...notes, ...problems].map(printable),
    table,
    [...differences, ...describeBoundaries(answered)].map(printable),
  ]
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join("\n"))
    .join("\n\n");
}

function describeBoundaries(answered: readonly Answered[]): string[] {
  const running = answered.flatMap(({ url, bridge }) =>
    bridge === undefined ? [] : [{ url, boundary: bridge.boundary ?? "standard" }],
  );
  const boundaries = [...new Set(running.map(({ boundary }) => boundary))];
  if (boundaries.length <= 1) return boundaries.map((boundary) => `The boundary is ${boundary}.`);

  return [`The boundaries differ: ${running.map(({ url, boundary }) => `${boundary} (${url})`).join(", ")}.`];
}

function rowOf(answer: BridgeAnswer): string[] {
  if (!("readiness" in answer)) return [answer.url, "no answer"];
  const { url, state, readiness, bridge } = answer;
  const pool = bridge?.pool;
  return [
    url,
    state !== "running" ? state : readiness.ready ? "ready" : "not ready",
    SHARED.versions(answer),
    SHARED.configurations(answer),
    pool === undefined ? "none" : `${pool.name}, sees ${pool.size}`,
    (bridge?.clusters ?? []).map(({ id, connected }) => `${id} ${connected.length}`).join(", "),
    String(pool?.clusters.reduce((sum, { seats }) => sum + seats, 0) ?? ""),
  ];
}

function notesOf(answer: BridgeAnswer): string[] {
  if (!("readiness" in answer)) return [answer.error];
  const { url, readiness, problems = [] } = answer;
  const reasons = readiness.reasons.map(({ cluster, reason }) =>
    cluster === undefined ? reason : `${cluster}: ${reason}`,
  );
  return [...reasons, ...problems.flatMap((text) => text.split("\n"))].map((text) => `${url}: ${text}`);
}
