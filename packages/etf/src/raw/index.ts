/**
 * Work on encoded terms: find their end, or copy them in canonical form with translated identifiers. Also weakly held
 * atoms, for programs that read protocols themselves.
 * @packageDocumentation
 */

export { atomFromBytes } from "../decode/recent-atoms.ts";
export { AtomReferences } from "../encode/atom-references.ts";
export { atomFromUtf8, atomWire, internWeakly } from "../terms/atom.ts";
export { FOUND, TermCopier } from "./copier.ts";
export {
  IDENTIFIER,
  type IdentifierTranslator,
  RawIdentifier,
  type TermTarget,
} from "./identifier.ts";
export { pidKey, referenceKey, referenceNumbers } from "./keys.ts";
export { KnownNames, NAME } from "./known-names.ts";
export { skipTerm, tokenEnd } from "./skip.ts";
