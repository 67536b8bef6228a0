// Finds the Ecto rows in what an untrusted cluster would get. A row crosses with every field, such as the
// hash of a password, so its schema must be listed under `rows`. Jason and protobuf make the same demand.

import type { TermWriter } from "@isthmus/etf";
import type { Pattern } from "../plan/pattern.ts";
import { AtomSearch } from "./atom-search.ts";
import { CanonicalTerm } from "./canonical-term.ts";
import { judgeContent, META } from "./content.ts";
import type { StrictDenial } from "./strict.ts";

/** The entry that could list a row, and the schemas that are listed. */
export interface ListedRows {
  readonly entry: string | undefined;
  readonly rows: readonly Pattern[];
}

const SEARCH = new AtomSearch([META], [META.text]);
// One reader is enough, because signals are judged one at a time.
const term = new CanonicalTerm();

/**
 * Searches an answer, an exit reason or a broadcast at any depth.
 * @param listed is called only if the term may have a row
 */
export function judgeRows(out: TermWriter, listed: () => ListedRows): StrictDenial | undefined {
  if (!SEARCH.mayBeIn(out)) return undefined;

  const { entry, rows } = listed();
  const denial = judgeContent(term.start(out), out, { structs: rows, funs: true, countsOnlyRows: true });
  if (denial?.what !== "names") return denial;

  // A map whose `__struct__` is no atom has an empty name, and is not a struct.
  const structs = denial.structs!.filter((name) => name !== "");
  return structs.length === 0 ? undefined : { what: "rows", structs, ...(entry !== undefined && { entry }) };
}
