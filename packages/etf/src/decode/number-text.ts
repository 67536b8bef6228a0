import { textOf } from "#platform";

/** FLOAT_EXT stores a float as a string of this many bytes. */
export const FLOAT_TEXT_BYTES = 31;

/**
 * The syntax that a BEAM accepts (`sys_chars_to_double` in erts). It allows no spaces, and the decimal
 * separator may be a comma or a point.
 */
const FLOAT_TEXT = /^[+-]?\d+[.,]\d+([eE][+-]?\d+)?$/;

/** Parses the string in a FLOAT_EXT. Returns NaN if it is not a valid float or is out of range. */
export function parseFloatText(bytes: Buffer, start: number): number {
  let end = start;
  while (end < start + FLOAT_TEXT_BYTES && bytes[end] !== 0) end++;
  const text = textOf(bytes, "latin1", start, end);
  if (!FLOAT_TEXT.test(text)) return Number.NaN;
  const value = Number(text.replace(",", "."));
  return Number.isFinite(value) ? value : Number.NaN;
}
