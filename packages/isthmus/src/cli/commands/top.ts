import type { SlowCall } from "@isthmus/bridge";
import { isIsthmusError } from "@isthmus/wire";
import {
  counted,
  duration,
  merged,
  type Rate,
  Rates,
  readable,
  short,
  size,
} from "../../../console/rates.js";
import type { Readiness } from "../../admin/readiness.ts";
import type { DaemonStatus } from "../../admin/status.ts";
import { printable } from "../../log.ts";
import { describeCalls } from "../describe-problems.ts";
import { describePool, describeShared, indented } from "../describe-status.ts";
import { EXIT } from "../exit-status.ts";
import { askState } from "./status.ts";

/** The flags of `isthmus top`. */
export interface TopOptions {
  /** The address of the bridge's admin server, `http://host:port`. */
  readonly url: string;
}

const POLL_MS = 2000;
const MAX_DENIALS = 5;
const MAX_SLOW_CALLS = 3;
const MAX_PARTS = 6;

/** `isthmus top`: shows the current traffic, until Ctrl+C. When its output is not a terminal, it prints once. */
export async function top({ url }: TopOptions): Promise<number> {
  const rates = new Rates();
  const { stdout } = process;
  for (let round = 0; ; round++) {
    let text: string;
    try {
      text = await present(url, rates);
    } catch (error) {
      if (round === 0 || !isIsthmusError(error)) throw error;
      text = error.message;
    }
    if (stdout.isTTY) {
      const lines = text.split("\n").map((line) => line.slice(0, stdout.columns));
      stdout.write(`\u001b[H\u001b[2J${lines.slice(0, stdout.rows - 1).join("\n")}\n`);
    } else if (round > 0) {
      console.log(text);
      return EXIT.OK;
    }
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
}

async function present(url: string, rates: Rates): Promise<string> {
  const [status, readiness] = await askState(url);
  const { bridge } = status;
  return describeTop(status, readiness, bridge === undefined ? [] : rates.next(bridge, performance.now()));
}

/** Renders one refresh of the screen. Names come from peers, so control characters are escaped. */
export function describeTop(
  { version, state, bridge, problems = [] }: DaemonStatus,
  { ready, reasons }: Readiness,
  rates: readonly Rate[],
): string {
  const rows = rates.map(({ from, to, name, messages, median, slowest, bytes, failures }) => [
    `${from} -> ${to} ${name}`,
    short(messages),
    duration(median),
    duration(slowest),
    size(bytes),
    short(failures),
  ]);
  const heads = ["", "messages/s", "median", "95 %", "data/s", "failures/s"];
  const wide = Math.max(30, ...rows.map(([name]) => name!.length));
  const line = ([name, ...cells]: readonly string[]): string =>
    name!.padEnd(wide) + cells.map((cell) => cell.padStart(12)).join("");
  const clusters = (bridge?.clusters ?? []).map(({ id, connected, limits, topologies }) => {
    const away = topologies.flatMap(({ nodes }) => nodes.filter(({ state: now }) => now !== "connected"));
    const slow = connected.filter((one) => one.slow).map(({ node }) => node);
    const silent = connected.filter((one) => one.silent).map(({ node }) => node);
    const full = Object.entries(limits).filter(([, used]) => used >= 0.8);
    const notes = [
      ...(away.length === 0 ? [] : [`missing: ${away.map(({ node }) => node).join(", ")}`]),
      ...(silent.length === 0 ? [] : [`silent: ${silent.join(", ")}`]),
      ...(slow.length === 0 ? [] : [`slow: ${slow.join(", ")}`]),
      ...full.map(([limit, used]) => `${limit} ${Math.round(used * 100)} %`),
    ];
    return `${id.padEnd(16)} ${counted(connected.length, "node")}${notes.length === 0 ? "" : `, ${notes.join(", ")}`}`;
  });
  const sites = (bridge?.sites ?? []).map(
    ({ peer, link, state: now }) => `trunk to ${peer} (${link}) ${now}`,
  );
  const denials = merged(bridge?.denials ?? [])
    .slice(0, MAX_DENIALS)
    .flatMap(({ node, operations, target, count, reason, allow, forwarded }) => [
      `${forwarded ? "would be denied" : "denied"}  ${node} ${operations.join(", ")} ${target} (${count})${reason === undefined ? "" : `: ${reason}`}${allow === undefined ? "" : `. To allow this, add the following entry under ${allow.under}:`}`,
      ...(allow?.entry.split("\n") ?? []),
    ]);
  return [
    `isthmus ${version}, ${state}, ${ready ? "ready" : "not ready"}`,
    ...reasons.map(({ cluster, reason }) => `  ${cluster === undefined ? "" : `${cluster} `}${reason}`),
    ...indented(problems),
    "",
    line(heads),
    ...rows.map(line),
    "",
    ...clusters,
    ...sites,
    ...(bridge === undefined ? [] : describeShared(bridge).map((one) => one.trim())),
    ...(bridge === undefined ? [] : describePool(bridge)),
    "",
    ...denials,
    ...(bridge === undefined ? [] : describeCalls(bridge)),
    ...describeSlowest(bridge?.tracing?.slowest ?? []),
  ]
    .map(printable)
    .join("\n");
}

function describeSlowest(calls: readonly SlowCall[]): string[] {
  const lines = calls.slice(0, MAX_SLOW_CALLS).flatMap(({ traceId, parts }) => [
    ...parts.slice(0, MAX_PARTS).map(({ depth, ms, from, to = "?", operation, name, outcome }) => {
      const notes = [...(outcome === "ok" ? [] : [outcome]), ...(depth === 0 ? [`trace ${traceId}`] : [])];
      return [
        duration(ms).padStart(9),
        `${"  ".repeat(depth)}${from} -> ${to} ${operation} ${readable(name)}`,
        ...notes,
      ].join("  ");
    }),
    ...(parts.length > MAX_PARTS ? [`${"".padEnd(13)}and more`] : []),
  ]);
  return lines.length === 0 ? [] : ["slowest sampled calls of the last 5 minutes", ...lines];
}
