// Puts the last minute's traffic into words. The views show this instead of claiming that all is well.

/** @import { BridgeStatus } from "@isthmus/bridge" */
/** @import { Evidence, Exported } from "./overview.js" */
import { clockTime, counted, duration, percent } from "./words.js";

const MAX_SILENT = 3;

/**
 * @param {Evidence} evidence
 * @param {string} where the bridges that it covers, such as `this bridge`
 * @returns {string[]} a summary, and then a sentence for each silent route
 */
export function describeEvidence(evidence, where) {
  const { seconds, calls, successes, cancelled, inFlight, messages, slowest, silent } = evidence;
  const period = seconds >= 55 ? "the last minute" : `the last ${Math.max(1, seconds)} s`;
  const summary = [
    calls > 0
      ? `In ${period}, ${where} had ${counted(calls, "call")}, and ${percent(successes / calls)} succeeded.`
      : `In ${period}, ${where} had no ${cancelled + inFlight > 0 ? "finished calls" : messages > 0 ? "calls" : "traffic"}.`,
    cancelled > 0 && `Callers cancelled ${counted(cancelled, "other call")}.`,
    calls === 0 && inFlight > 0 && `Callers are waiting for ${counted(inFlight, "answer")}.`,
    calls === 0 && messages > 0 && `${counted(messages, "one-way message")} crossed.`,
    slowest && `The slowest route is ${named(slowest)}, with a mean of ${duration(slowest.ms)}.`,
  ];

  const silences = silent.slice(0, MAX_SILENT).map(({ since, filtered, ...route }) => {
    const stayed = filtered > 0 ? ` Its topics have filtered out ${counted(filtered, "broadcast")}.` : "";
    return `${named(route)} was busy, and has been silent since ${clockTime(since)}.${stayed}`;
  });
  const more = silent.length - silences.length;
  return [
    summary.filter(Boolean).join(" "),
    ...silences,
    ...(more > 0 ? [`The same goes for ${counted(more, "more route")}.`] : []),
  ];
}

/** Says what a view of one bridge covers. @param {BridgeStatus | undefined} bridge */
export function thisBridge(bridge) {
  const size = bridge?.pool?.size ?? 0;
  return size > 1 ? `this bridge (1 of ${size})` : "this bridge";
}

/** @param {Exported} route */
const named = ({ from, to, name }) => `${name} (${from} to ${to})`;
