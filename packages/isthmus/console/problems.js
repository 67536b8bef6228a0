// Shows the bridge's list of problems.

/** @import { Problem } from "./overview.js" */
import { h } from "./dom.js";
import { counted, headingOf } from "./words.js";

/** Every outage is shown. Other problems fill the list up to this length, and the rest opens on a click. */
const MAX_OPEN = 4;

/**
 * @param {readonly Problem[]} problems
 * @param {string | undefined} copied the entry that is in the clipboard
 */
export function problemList(problems, copied) {
  const usual = problems.filter(({ level }) => level === "usual");
  const unusual = problems.filter(({ level }) => level !== "usual");
  const shown = unusual.filter(({ level }, at) => level === "outage" || at < MAX_OPEN);
  const more = unusual.slice(shown.length);

  return [
    ...(unusual.length === 0 ? [h("p", "calm", "Nothing needs your attention.")] : []),
    ...shown.map((one) => card(one, copied)),
    ...(more.length > 0 ? [fold("more", counted(more.length, "more problem"), more, copied)] : []),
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
  const { id, level, section, title, where, when, details, entry, targets } = problem;
  const [cause, ...fix] = details;
  // The details of a refused reload are lines, with an excerpt from the file.
  const explanation =
    section === undefined && fix.length > 0
      ? h("pre", "", details.join("\n"))
      : h("p", "", cause, " ", h("span", "fix", fix.join(" ")));
  const copy = h("button", { type: "button", class: "copy" }, entry === copied ? "Copied" : "Copy");
  return h(
    "article",
    { class: `problem ${level}`, "data-key": id },
    h("p", "tag", level === "usual" ? "rare" : level),
    h(
      "div",
      "",
      h("h3", "", h("span", "kind", headingOf(problem)), " ", title),
      where && h("span", "quiet", ` ${where}`),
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
    when && h("p", "quiet when", when),
  );
}
