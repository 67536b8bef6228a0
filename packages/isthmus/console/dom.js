// Builds and updates the page. Names of nodes and processes come from peers, so all text is set as text,
// never as markup.
import { legible } from "./words.js";

/** @typedef {Node | string | false | undefined} Child */
/** @typedef {string | Record<string, string | number | boolean>} Attributes a string is the class */

/** @type {(tag: string, attributes: Attributes, ...children: Child[]) => HTMLElement} */
export const h = (tag, attributes, ...children) => filled(document.createElement(tag), attributes, children);

/** @type {(tag: string, attributes: Attributes, ...children: Child[]) => SVGElement} */
export const shape = (tag, attributes, ...children) =>
  filled(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);

/** @param {string} id */
export const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/**
 * @template {Element} T
 * @param {T} element
 * @param {Attributes} attributes
 * @param {Child[]} children
 */
function filled(element, attributes, children) {
  for (const [name, value] of Object.entries(
    typeof attributes === "string" ? { class: attributes } : attributes,
  ))
    if (value !== "") element.setAttribute(name, String(value));
  for (const child of children) if (child) element.append(typeof child === "string" ? legible(child) : child);
  return element;
}

/**
 * Makes an element's children look like `wanted`. It changes only what differs, so that the focus, selected
 * text and open details survive a refresh. An element is recognized by its `data-key`, or else by its tag.
 * @param {Element} parent
 * @param {readonly Node[]} wanted
 */
export function update(parent, wanted) {
  const [existing, next] = [byKey(parent.childNodes), byKey(wanted)];
  for (const [key, node] of existing) if (!next.has(key)) node.remove();

  let place = parent.firstChild;
  for (const [key, model] of next) {
    const node = existing.get(key);
    if (node !== undefined && !node.isEqualNode(model)) adjust(node, model);
    if (node === place) place = node.nextSibling;
    else parent.insertBefore(node ?? model, place);
  }
}

/**
 * @template {Node} T
 * @param {Iterable<T>} nodes
 */
function byKey(nodes) {
  /** @type {Map<string, number>} */
  const seen = new Map();
  return new Map(
    Array.from(nodes, (node) => {
      const key = `${node.nodeName} ${node instanceof Element && node.getAttribute("data-key")}`;
      seen.set(key, (seen.get(key) ?? 0) + 1);
      return [`${seen.get(key)} ${key}`, node];
    }),
  );
}

/**
 * @param {Node} node
 * @param {Node} model
 */
function adjust(node, model) {
  if (!(node instanceof Element && model instanceof Element)) {
    node.nodeValue = model.nodeValue;
    return;
  }
  for (const name of node.getAttributeNames())
    if (name !== "open" && !model.hasAttribute(name)) node.removeAttribute(name);
  for (const { name, value } of model.attributes) {
    // The Content Security Policy forbids setting a style through its attribute.
    if (name === "style" && node instanceof HTMLElement) node.style.cssText = value;
    else if (node.getAttribute(name) !== value) node.setAttribute(name, value);
  }
  update(node, [...model.childNodes]);
}
