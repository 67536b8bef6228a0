// Finds functions however the user spells them, because the log, the file, Elixir and Erlang all differ.

/** @import { Route } from "./routes.js" */

/** @param {string} text */
const plain = (text) =>
  text
    .toLowerCase()
    .replace(/["'&]|(?<!\S):/g, "")
    .replace(/(?<!\S)elixir\./g, "")
    .replaceAll(":", ".");

/**
 * The functions of each route that a search finds. A pattern such as `Billing.Api.*` is found by the
 * names that it exports.
 * @param {readonly Route[]} routes
 * @param {string} filter
 */
export function search(routes, filter) {
  const words = plain(filter).split(/\s+/).filter(Boolean);
  /** @param {(name: string, word: string) => boolean} exports */
  const find = (exports) =>
    routes
      .map((route) => ({
        route,
        found: route.functions.filter((one) => {
          const name = plain(one.name);
          const text = `${route.from} ${route.to} ${name}`.toLowerCase();
          return words.every((word) => text.includes(word) || (name.includes("*") && exports(name, word)));
        }),
      }))
      .filter(({ found }) => found.length > 0);

  const byFullName = find(covers);
  // A function without its module could be in any module that is exported whole, so that is the last resort.
  const lastPart = (/** @type {string} */ name) => name.slice(name.lastIndexOf(".") + 1);
  return byFullName.length > 0
    ? byFullName
    : find((name, word) => !word.includes(".") && name.includes(".") && covers(lastPart(name), word));
}

/**
 * @param {string} pattern
 * @param {string} name with or without its arity
 */
function covers(pattern, name) {
  const [wanted = "", arity = "*"] = pattern.split("/");
  const [given = "", count = arity] = name.split("/");
  const parts = wanted.split("*").map((part) => part.replace(/\W/g, "\\$&"));
  return (arity === "*" || arity === count) && new RegExp(`^${parts.join("[^.]*")}$`).test(given);
}
