// The table of services. Each route has one row, which opens to show its nodes and functions.

/** @import { Figures, Route, RouteFunction, RouteNode } from "./routes.js" */
/** @import { Child } from "./dom.js" */
import { h, shape } from "./dom.js";
import { search } from "./search.js";
import { counted, duration, percent, short, size } from "./words.js";
import { NO_WORK, workNotes } from "./work.js";

/**
 * @param {readonly Route[]} routes
 * @param {ReadonlyMap<string, boolean>} opened the routes that the user has opened or closed
 * @param {string} filter
 */
export function serviceRows(routes, opened, filter) {
  return search(routes, filter).flatMap(({ route, found }) => {
    const isList = route.functions.length > 1;
    const isOpen = opened.get(route.key) ?? (isList && filter.trim() !== "");
    if (!isOpen) return [routeRow(route, false)];

    // A route can have so many nodes and functions that the one in trouble would be far below.
    const troubled = found.filter((one) => severityOf(one) > 0).sort((a, b) => severityOf(b) - severityOf(a));
    return [
      routeRow(route, true),
      ...troubled.map((one) => functionRow(route, one)),
      ...(found.length < route.functions.length ? [] : route.nodes.map((node) => nodeRow(route, node))),
      ...found.filter((one) => severityOf(one) === 0).map((one) => functionRow(route, one)),
    ];
  });
}

/** @param {RouteFunction} one */
function severityOf({ isDown, isFailing, isSlowed }) {
  return [isSlowed, isFailing, isDown].lastIndexOf(true) + 1;
}

/**
 * Each note is an element, so that a line does not break between a number and its noun.
 * @param {readonly string[]} texts
 */
function notes(texts) {
  const parts = texts.flatMap((text, at) => [at > 0 && " · ", h("span", "note", text)]);
  return texts.length > 0 && h("small", "", ...parts);
}

/**
 * @param {Route} route
 * @param {boolean} isOpen
 */
function routeRow(route, isOpen) {
  const { key, id, from, to, name, isDown, figures, work, functions, history } = route;
  const about = [`${from} → ${to}`, ...(functions.length > 1 ? [counted(functions.length, "function")] : [])];
  const button = h(
    "button",
    { type: "button", "aria-expanded": isOpen, title: id ?? "" },
    h("b", "", name),
    isDown && h("span", "tag outage", "outage"),
    notes(about),
    notes(workNotes(work)),
  );
  return h(
    "tr",
    { class: "route", "data-key": key },
    h("th", { scope: "row" }, button),
    cell("calls/s", sparkline(history), h("span", "figure", short(figures.calls))),
    successCell(route, true),
    ...latencyCells(route),
    cell("nodes", id === undefined ? "–" : health(route)),
  );
}

/**
 * @param {Route} route
 * @param {RouteFunction} one
 */
function functionRow({ key }, one) {
  const { name, isDown, figures, work } = one;
  const about = notes([...workNotes(work), ...(figures.bytes ? [`${size(figures.bytes)}/s`] : [])]);
  return h(
    "tr",
    { class: "function", "data-key": `${key} ${name}` },
    h("th", { scope: "row" }, name, isDown && h("span", "tag outage", "outage"), about && " ", about),
    cell("calls/s", short(figures.calls)),
    successCell(one),
    ...latencyCells(one),
    h("td", ""),
  );
}

/**
 * @param {Route} route
 * @param {RouteNode} node
 */
function nodeRow({ key }, { name, state, inFlight, work, mean, figures }) {
  return h(
    "tr",
    { class: "node", "data-key": `${key} ${name}` },
    h(
      "th",
      { scope: "row" },
      h("span", `light ${state === "up" ? "up" : state === "deploying" ? "idle" : "slow"}`, name),
      " ",
      notes([`${inFlight} in flight`, ...workNotes(work)]),
    ),
    cell("calls/s", short(figures.calls)),
    successCell({ figures, isDown: false, isFailing: state === "failing" || state === "ejected" }),
    h("td", { colspan: 2, class: "mean" }, mean === undefined ? "–" : `mean ${duration(mean)}`),
    h("td", state === "up" || state === "deploying" ? "quiet" : "slow", state),
  );
}

/** @type {(label: string, ...children: Child[]) => HTMLElement} */
const cell = (label, ...children) => h("td", { "data-label": label }, ...children);

/** @param {{ figures: Figures, isSlowed: boolean }} row */
const latencyCells = ({ figures: { median, slowest }, isSlowed }) =>
  Object.entries({ median, p95: slowest }).map(([label, ms]) =>
    h("td", { class: isSlowed && (ms ?? 0) > 1000 ? "slow" : "", "data-label": label }, duration(ms)),
  );

/**
 * A figure gets a colour only if the list of problems says why.
 * @param {{ figures: Figures, isDown: boolean, isFailing: boolean }} row
 */
function successCell({ figures: { success }, isDown, isFailing }, hasBar = false) {
  const state = success === undefined || success === 1 ? "" : isDown ? "bad" : isFailing ? "slow" : "";
  const element = h("td", { class: state, "data-label": "success" }, percent(success));
  if (hasBar && success !== undefined) {
    const part = h("span", "");
    part.style.width = `${100 * success}%`;
    element.append(h("span", "share", part));
  }
  return element;
}

/** @param {Route} route */
function health({ nodes, isDown }) {
  const up = nodes.filter(({ state }) => state === "up").length;
  if (!nodes.some(({ isWorking }) => isWorking))
    return h("span", `light ${isDown ? "bad" : "idle"}`, "none up");
  if (up === 0)
    return h("span", "light slow", `${nodes.filter(({ isWorking }) => isWorking).length} working`);
  const isExpected = nodes.every(({ state }) => state === "up" || state === "deploying");
  return up < nodes.length
    ? h("span", `light ${isExpected ? "idle" : "slow"}`, `${up} of ${nodes.length}`)
    : h("span", "light up", `${up} up`);
}

/** @param {readonly number[]} values */
function sparkline(values) {
  const top = Math.max(1, ...values);
  const step = 80 / Math.max(1, values.length - 1);
  const points = values
    .map((value, at) => `${(at * step).toFixed(1)},${(23 - (value / top) * 21).toFixed(1)}`)
    .join(" ");
  return shape(
    "svg",
    { class: "spark", viewBox: "0 0 80 24", "aria-hidden": true },
    values.length > 1 && shape("polygon", { points: `0,24 ${points} 80,24` }),
    shape("polyline", { points }),
  );
}

/**
 * A route as it is shown while the bridge does not answer. Its last figures would look like current ones.
 * @param {Route} route
 * @returns {Route}
 */
export function withoutFigures(route) {
  const figures = { calls: undefined, failures: undefined, success: undefined };
  const functions = route.functions.map((one) => ({ ...one, figures, work: NO_WORK }));
  return { ...route, id: undefined, figures, work: NO_WORK, functions, nodes: [], history: [] };
}
