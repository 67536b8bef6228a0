// Says why a signal was denied or a call went wrong. The console and the CLI share it.
import { duration } from "./rates.js";

/** The key that each of these reasons is about. */
const LIMITS = new Map([
  ["longer than max_bytes", "max_bytes"],
  ["more than rate", "rate"],
]);

export function explainDenial({ target, rule, reason }) {
  if (LIMITS.has(reason))
    return `It exceeds the ${LIMITS.get(reason)} of ${rule}. Raise that limit, or send less.`;
  if (reason === "more than max_running")
    return `${rule} is at its max_running. Before you raise that limit, look for a slow or hanging function of that route.`;
  if (reason !== undefined) return reason;
  if (rule !== undefined && rule !== "default:deny") return `Denied by ${rule}.`;
  if (/^\S+:\S+\/\d+$/.test(target)) return "No route or rule exports this function.";
  return rule === undefined ? "No route exports this name." : "No route or rule allows this.";
}

export function explainCall({ kind, reason, ms }) {
  if (kind === "abandoned") return [`the caller stopped waiting after ${duration(ms)}`];
  if (kind === "slow") return [`the answer took ${duration(ms)}`];
  if (reason.startsWith("error undef at "))
    return [reason, "The node does not have that function. Check its arity, and that it has been deployed."];
  // The strict boundary writes these reasons, and has reported the failure on its node.
  if (/^(error|throw|exit .* at) /.test(reason)) return [reason, "Look for the details in that node's log."];
  return [reason];
}
