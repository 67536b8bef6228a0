/**
 * Limits for the terms that the bridge decodes for its own use, such as the answers to its calls. They keep
 * one term to a few megabytes of heap, and to a moment of decoding. Binaries are not copied into the heap, so
 * their size does not matter. `pg` scopes read their large messages piece by piece.
 */
export const OWN_TERMS = {
  maxElements: 2 ** 14,
  maxBignumBytes: 512,
  maxInflatedBytes: 2 ** 18,
  checkKeys: false,
} as const;
