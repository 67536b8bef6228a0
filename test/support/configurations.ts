// Finds the YAML in the manual, and completes each fragment to a file that `isthmus check` can load.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ADDITION, STARTER, withAddition } from "./guides.ts";
import { pagesIn, root } from "./pages.ts";

export interface Example {
  readonly place: string;
  readonly kind: "run" | "form";
  readonly text: string;
}

export const SECRET = "0123456789abcdef0123";
const NODE = "node: { name: app@10.0.0.5, cookie: cookie-of-the-app }\n";

/** The clusters that a fragment names. A route's comment "another site" puts its cluster there. */
function clustersOf(text: string): string {
  const local = (name: string): string =>
    `  ${name}: { node: ${name}_bridge@10.0.0.5, cookie: cookie-of-the-${name} }\n`;
  const site = /^trunk:\n {2}site: (north|south)$/m.exec(text)?.[1];
  if (site !== undefined)
    return `clusters:\n${local("here")}  there: { site: ${site === "north" ? "south" : "north"} }\n`;
  const named = Array.from(
    text.matchAll(/\b(?:from: |to: |clusters: \[\w+, )([a-z]\w*)/g),
    ([, name]) => name!,
  );
  const far = /\bto: (\w+).*# .*another site/.exec(text)?.[1];
  const entries = [...new Set(["shop", "billing", ...named])].map((name) =>
    name === far ? `  ${name}: { site: south, joins: shop }\n` : local(name),
  );
  const trunk = `trunk: { site: north, listen: { port: 4400 }, sites: { south: { secret: ${SECRET} } } }\n`;
  return `clusters:\n${entries.join("")}${far === undefined ? "" : trunk}`;
}

/**
 * Whatever is not recognized counts as a part of a bridge's file, so a misspelled key cannot hide a block
 * from the tests.
 */
function complete(text: string, place: string): Example[] {
  const has = (key: string): boolean => new RegExp(`^${key}:`, "m").test(text);
  const isForKubernetes = has("apiVersion") || has("env") || has("replicas");
  if (isForKubernetes || text.startsWith("# alertmanager.yml\n")) return [];
  if (text.startsWith(ADDITION)) return [{ place, kind: "run", text: withAddition(STARTER, text) }];
  if (has("strategy"))
    return [{ place, kind: "form", text: `${NODE}topologies:\n  x:\n${text.replace(/^/gm, "    ")}` }];
  if (has("topologies")) return [{ place, kind: "form", text: has("node") ? text : NODE + text }];
  return [{ place, kind: "run", text: has("clusters") ? text : clustersOf(text) + text }];
}

export const examples: Example[] = pagesIn("").flatMap((page) => {
  const blocks = readFileSync(join(root, page), "utf8").matchAll(/^( *)```ya?ml\n([\s\S]*?)^\1```/gm);
  return Array.from(blocks).flatMap(([, indent, text], i) =>
    complete(text!.replace(new RegExp(`^${indent}`, "gm"), ""), `${page} ${i + 1}`),
  );
});

const FIXED_VALUES: Record<string, string> = {
  INSTANCE: "4391",
  BRIDGE_HOST: "10.0.0.15",
  RELEASE_NODE: "app@10.0.0.5",
};

/** A value for every environment variable that the examples use, except those that have defaults. */
export const env: Record<string, string> = Object.fromEntries(
  examples
    .flatMap(({ text }) => Array.from(text.matchAll(/\$\{(\w+)\}/g), ([, name]) => name!))
    .map((name, i) => [name, FIXED_VALUES[name] ?? `v${SECRET}${i}`]),
);
