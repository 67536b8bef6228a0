// Shows the bridge's list of problems.

/** @import { Overview, Problem } from "./overview.js" */
import { h } from "./dom.js";
import { describeEvidence, thisBridge } from "./evidence.js";
import { clockTime, counted, headingOf, periodOf } from "./words.js";

/** Every outage is shown. Other problems fill the list up to this length, and the rest opens on a click. */
const MAX_OPEN = 4;

/**
 * @param {Overview} overview
 * @param {string | undefined} copied the entry that is in the clipboard
 */
export function problemList({ problems, ended, evidence, bridge }, copied) {
  const usual = problems.filter(({ level }) => level === "usual");
  const unusual = problems.filter(({ level }) => level !== "usual");
  // A lack of CPU time may be the cause of all the outages above it.
  const shown = unusual.filter(
    ({ level, code }, at) => level === "outage" || code === "bridge_busy" || at < MAX_OPEN,
  );
  const more = unusual.filter((one) => !shown.includes(one));
  const endedShown = ended.slice(0, Math.max(0, MAX_OPEN - 2 - shown.length));
  const endedMore = ended.slice(endedShown.length);
  const summary = evidence ? describeEvidence(evidence, thisBridge(bridge)) : ["This bridge is not active."];

  return [
    ...[...shown, ...endedShown].map((one) => card(one, copied)),
    h("div", "summary", ...summary.map((text) => h("p", "", text))),
    ...(more.length > 0 ? [fold("more", counted(more.length, "more problem"), more, copied)] : []),
    ...(endedMore.length > 0
      ? [fold("ended", counted(endedMore.length, "ended problem"), endedMore, copied)]
      : []),
    ...usual.map(({ id, title, folded = [] }) => fold(id, title, folded, copied)),
  ];
}

/**
 * @param {readonly Problem[]} denials
 * @param {string | undefined} copied
 */
export function earlierList(denials, copied) {
  const summary = `${counted(denials.length, "cause")}, last seen more than 5 minutes ago`;
  return denials.length === 0 ? [] : [fold("earlier", summary, denials, copied)];
}

/**
 * @param {string} key
 * @param {string} summary
 * @param {readonly Problem[]} inside
 * @param {string | undefined} copied
 */
function fold(key, summary, inside, copied) {
  const cards = inside.map((one) => card(one, copied));
  return h("details", { class: "fold", "data-key": key }, h("summary", "", summary), ...cards);
}

/**
 * @param {Problem} problem
 * @param {string | undefined} copied
 */
function card(problem, copied) {
  const { id, code, level, title, where, when, until, details, affected = [], entry, targets } = problem;
  const [cause, ...fix] = details;
  // The details of a refused reload are lines, with an excerpt from the file.
  const explanation =
    code === "reload_refused"
      ? h("pre", "", details.join("\n"))
      : h("p", "", ...prose(cause), " ", h("span", "fix", ...prose(fix.join(" "))));
  const copy = h("button", { type: "button", class: "copy" }, entry === copied ? "Copied" : "Copy");
  return h(
    "article",
    { class: `problem ${level}`, "data-key": id },
    h("p", "tag", until ? "ended" : level === "usual" ? "rare" : level),
    h(
      "div",
      "",
      h("h3", "", h("span", "kind", headingOf(problem)), " ", withClockTimes(title)),
      where && h("span", "quiet", ` ${where}`),
      affected.length > 0 && h("ul", "affected", ...affected.map((text) => h("li", "", text))),
      details.length > 0 && explanation,
      entry && h("div", "code", h("pre", "", entry), copy),
      targets &&
        h(
          "details",
          "targets",
          h("summary", "", `Show all ${targets.length}`),
          h("ul", "", ...targets.toSorted().map((name) => h("li", "", name))),
        ),
    ),
    h("p", "quiet when", ...[periodOf(problem), when].map((text) => text && h("span", "", `${text} `))),
  );
}

/** The bridge's sentences are also for the terminal, and have commands in backticks. */
function prose(text = "") {
  return text.split(/`([^`]+)`/).map((part, at) => (at % 2 === 0 ? part : h("code", "", part)));
}

/** @param {string} text */
function withClockTimes(text) {
  return text.replace(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, (iso) =>
    Number.isNaN(Date.parse(iso)) ? iso : clockTime(iso),
  );
}
