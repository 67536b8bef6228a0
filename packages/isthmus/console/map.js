// Draws the console's map. Each cluster is a disc with a dot for each node. Each direction in which traffic is allowed
// is an animated curve (a "stream") that passes near the middle, where the bridge is.
import { legible, short } from "./rates.js";

const RADIUS = 46;
const MAX_DOTS = 61;
/** With more streams than this, the rate labels would overlap, so they are hidden. The table still shows the rates. */
const MAX_LABELS = 12;
/** The golden angle, which spreads dots evenly over a disc. */
const GOLDEN = Math.PI * (3 - Math.sqrt(5));

let drawn = "";
let streams = new Map();

/**
 * Redraws the map if the clusters, the nodes or the width have changed. Otherwise it only updates the streams' speeds
 * and labels.
 */
export function drawMap(parent, clusters, traffic) {
  const crossing = new Map();
  for (const { from, to, messages, failures, isRule } of traffic) {
    const key = JSON.stringify([from, to]);
    const sum = crossing.get(key) ?? { from, to, messages: 0, failures: 0 };
    if (!isRule) sum.messages += messages;
    sum.failures += failures;
    crossing.set(key, sum);
  }
  const width = parent.clientWidth;
  const nodes = clusters.map(({ id, port, nodes: all }) => [id, port === undefined, all]);
  const wanted = JSON.stringify([width, nodes, [...crossing.keys()].sort()]);
  if (wanted !== drawn) {
    drawn = wanted;
    parent.replaceChildren(...(clusters.length === 0 ? [] : [draw(width, clusters, crossing)]));
  }
  for (const [key, { messages, failures }] of crossing) {
    const stream = streams.get(key);
    if (stream === undefined) continue;
    const speed = messages === 0 ? "still" : `speed${Math.min(3, Math.floor(Math.log10(messages + 1)) + 1)}`;
    stream.path.setAttribute("class", `stream ${speed}${failures > 0 ? " bad" : ""}`);
    stream.label.textContent = messages === 0 || crossing.size > MAX_LABELS ? "" : `${short(messages)}/s`;
  }
}

function draw(width, clusters, crossing) {
  const isNarrow = width < 560;
  const height = (isNarrow ? 400 : 230) + (clusters.length > 2 ? Math.min(clusters.length, 8) * 40 : 0);
  const center = { x: width / 2, y: height / 2 };
  // Place the clusters on a circle, and stretch the circle to fill the available space.
  const start = isNarrow ? -Math.PI / 2 : Math.PI;
  const angles = clusters.map((_, i) => start + (i / clusters.length) * 2 * Math.PI);
  const xs = spread(angles.map(Math.cos), center.x, Math.min(380, center.x - 64));
  const ys = spread(angles.map(Math.sin), center.y, center.y - RADIUS - 44);
  const places = new Map(clusters.map(({ id }, i) => [id, { x: xs[i], y: ys[i] }]));
  const svg = shape("svg", { viewBox: `0 0 ${width} ${height}`, width, height });
  streams = new Map();
  for (const [key, { from, to }] of crossing) {
    const [near, far] = [places.get(from), places.get(to)];
    if (near === undefined || far === undefined) continue;
    const stream = drawStream(near, far, center);
    streams.set(key, stream);
    svg.append(stream.path);
  }
  svg.append(...Array.from(streams.values(), ({ label }) => label));
  for (const cluster of clusters) {
    const place = places.get(cluster.id);
    svg.append(drawCluster(cluster, place, place.y < center.y - 1));
  }
  return svg;
}

/** Scales numbers to the range `center ± radius`. If they are all equal, they map to `center`. */
function spread(numbers, center, radius) {
  const [low, high] = [Math.min(...numbers), Math.max(...numbers)];
  const half = (high - low) / 2;
  return numbers.map((one) => center + (half < 0.01 ? 0 : ((one - low) / half - 1) * radius));
}

function drawStream(start, end, center) {
  const length = Math.hypot(end.x - start.x, end.y - start.y);
  // Bend the curve to its left, so that the streams of opposite directions do not overlap.
  const side = { x: (end.y - start.y) / length, y: -(end.x - start.x) / length };
  const bend = { x: center.x + side.x * 34, y: center.y + side.y * 34 };
  const edge = (from) => {
    const distance = Math.hypot(bend.x - from.x, bend.y - from.y);
    const part = (RADIUS + 8) / distance;
    return { x: from.x + (bend.x - from.x) * part, y: from.y + (bend.y - from.y) * part };
  };
  const [a, b] = [edge(start), edge(end)];
  const middle = { x: (a.x + b.x) / 4 + bend.x / 2, y: (a.y + b.y) / 4 + bend.y / 2 };
  const label = shape("text", {
    class: "rate",
    x: middle.x + side.x * 12,
    y: middle.y + side.y * 14 + 4,
    "text-anchor": side.x > 0.5 ? "start" : side.x < -0.5 ? "end" : "middle",
  });
  return { path: shape("path", { d: `M${a.x},${a.y} Q${bend.x},${bend.y} ${b.x},${b.y}` }), label };
}

/** @param isAbove whether to put the name above the disc, where it does not cover the streams */
function drawCluster({ id, port, nodes }, { x, y }, isAbove) {
  const up = nodes.filter(({ state }) => state !== "away").length;
  const state = up === 0 ? "away" : port === undefined ? "remote" : "";
  const group = shape(
    "g",
    { class: `cluster ${state}` },
    shape("circle", { class: "disc", cx: x, cy: y, r: RADIUS }),
  );
  const dots = nodes.slice(0, MAX_DOTS);
  const gap = Math.min(12, (RADIUS - 10) / Math.sqrt(dots.length));
  dots.forEach((node, i) => {
    const [distance, angle] =
      dots.length < 7
        ? [dots.length > 1 ? 17 : 0, (i * 2 * Math.PI) / dots.length]
        : [gap * Math.sqrt(i + 0.5), i * GOLDEN];
    const place = { cx: x + distance * Math.cos(angle), cy: y + distance * Math.sin(angle) };
    const title = shape("title", {});
    title.textContent = legible(`${node.node}${node.note ? `, ${node.note}` : ""}`);
    group.append(
      shape("circle", { class: `dot ${node.state}`, r: Math.min(5.5, gap * 0.55), ...place }, title),
    );
  });
  const name = shape("text", {
    class: "name",
    x,
    y: isAbove ? y - RADIUS - 26 : y + RADIUS + 21,
    "text-anchor": "middle",
  });
  name.textContent = id;
  const count = shape("text", {
    class: "count",
    x,
    y: isAbove ? y - RADIUS - 10 : y + RADIUS + 37,
    "text-anchor": "middle",
  });
  count.textContent =
    up === nodes.length ? `${up} ${up === 1 ? "node" : "nodes"}` : `${up} of ${nodes.length} nodes`;
  group.append(name, count);
  return group;
}

function shape(tag, attributes, ...children) {
  const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  element.append(...children);
  return element;
}
