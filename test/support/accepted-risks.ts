// What risky-bridges.ts does for programs, this does for files. A test of the risks themselves writes its
// file without it.
import { RISKS } from "@isthmus/wire/internal";
import { isMap, isSeq, parseDocument, type YAMLMap } from "yaml";

const LISTS = ["routes", "mirrors", "groups", "pairs", "policy"];
const NAMED = [["clusters"], ["topologies"], ["trunk", "sites"], ["people", "allow"]];
const SECTIONS = ["trunk", "node", "high_availability", "tracing"];

/**
 * Makes every entry of an isthmus.yaml or a form.yaml accept every risk, and lets an `allow` rule without
 * `from` mean every cluster. Any other text stays as it is.
 */
export function acceptingRisks(text: string): string {
  const document = parseDocument(text, { merge: true });
  const isConfiguration =
    isMap(document.contents) && ["clusters", "topologies"].some((key) => document.has(key));
  if (document.errors.length > 0 || !isConfiguration) return text;

  const itemsOf = (node: unknown): unknown[] => {
    if (isMap(node)) return node.items.map(({ value }) => value);
    return isSeq(node) ? node.items : [];
  };
  const entries = [
    ...[...LISTS.map((key) => [key]), ...NAMED].flatMap((path) => itemsOf(document.getIn(path))),
    ...itemsOf(document.get("clusters")).flatMap((one) =>
      isMap(one) ? itemsOf(one.getIn(["discovery", "topologies"])) : [],
    ),
    ...SECTIONS.map((key) => document.get(key)),
  ].filter((entry): entry is YAMLMap => isMap(entry));

  const flow = (items: unknown[]) => document.createNode(items, { flow: true });
  const clusters = Object.keys(document.toJS({ maxAliasCount: -1 }).clusters ?? {});
  for (const entry of entries) {
    const own = entry.get("accept_warnings");
    entry.set(
      "accept_warnings",
      flow([...new Set([...(isSeq(own) ? own.toJSON() : [own ?? []].flat()), ...RISKS])]),
    );
    if (clusters.length > 2 && entry.get("action") === "allow" && !entry.has("from"))
      entry.set("from", flow(clusters));
  }
  return document.toString({ lineWidth: 0 });
}
