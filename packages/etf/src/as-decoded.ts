import { allocate } from "#platform";
import { TermReader } from "./decode/term-reader.ts";
import { encode } from "./encode/encode.ts";
import type { Term } from "./term.ts";

const NO_LIMIT = Number.MAX_SAFE_INTEGER;
const NOTHING = /* @__PURE__ */ allocate(0);

let idle: TermReader | undefined;

/**
 * Copies a term as a plain reader would decode it. The copy has no part that is encoded or that a
 * `TermBuilder` has made, and each of its binaries owns its bytes.
 * @throws IsthmusError the codes of `encode`, and `ETF_MEMORY_LIMIT`
 */
export function asDecoded(term: Term): Term {
  const bytes = encode(term);
  const reader =
    idle ??
    new TermReader({ copy: true, maxDepth: NO_LIMIT, maxElements: NO_LIMIT, maxBignumBytes: NO_LIMIT });
  // After an error, the reader may still hold parts of the term.
  idle = undefined;
  reader.reset(bytes, 1, bytes.length);
  const copy = reader.term();
  reader.reset(NOTHING, 0, 0);
  idle = reader;
  return copy;
}
