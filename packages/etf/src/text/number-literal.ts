import { Float } from "../terms/scalars.ts";
import type { TextScanner } from "./scanner.ts";

const FLOAT = /-?\d+(_\d+)*\.\d+(_\d+)*([eE][+-]?\d+)?/y;
const RADIX = /-?(\d\d?)#[0-9a-zA-Z]+(_[0-9a-zA-Z]+)*/y;
const PREFIXED = /-?0(x[0-9a-fA-F_]+|o[0-7_]+|b[01_]+)/y;
const INTEGER = /-?\d+(_\d+)*/y;
/** So many digits of any base fit into a `number`. */
const SAFE_DIGITS = 8;

/**
 * Reads a number, or returns undefined if none comes next. Hexadecimal is `16#ff` in Erlang and `0xff` in
 * Elixir.
 */
export function takeNumber(scanner: TextScanner, elixir: boolean): number | bigint | Float | undefined {
  const float = scanner.match(FLOAT);
  if (float !== undefined) {
    const value = Number(float.replaceAll("_", ""));
    if (!Number.isFinite(value)) throw scanner.error("a float is out of range");
    return Number.isInteger(value) ? new Float(value) : value;
  }
  const special = elixir ? scanner.match(PREFIXED) : scanner.match(RADIX);
  if (special !== undefined) {
    const text = special.replaceAll("_", "");
    const negative = text.startsWith("-");
    const digits = negative ? text.slice(1) : text;
    const magnitude = elixir ? BigInt(digits) : inRadix(digits, scanner);
    return plain(negative ? -magnitude : magnitude);
  }
  const integer = scanner.match(INTEGER);
  return integer === undefined ? undefined : plain(BigInt(integer.replaceAll("_", "")));
}

function inRadix(text: string, scanner: TextScanner): bigint {
  const [base, digits] = text.split("#") as [string, string];
  const radix = Number(base);
  for (const digit of digits)
    if (radix < 2 || radix > 36 || !(Number.parseInt(digit, 36) < radix))
      throw scanner.error(`${text.slice(0, 60)} is not a number`);
  return valueOfDigits(digits, radix);
}

/** Works on halves, because adding one digit at a time takes quadratic time. */
function valueOfDigits(digits: string, radix: number): bigint {
  if (digits.length <= SAFE_DIGITS) return BigInt(Number.parseInt(digits, radix));

  const low = digits.length >>> 1;
  const high = valueOfDigits(digits.slice(0, -low), radix);
  return high * BigInt(radix) ** BigInt(low) + valueOfDigits(digits.slice(-low), radix);
}

function plain(value: bigint): number | bigint {
  const number = Number(value);
  // `+ 0` turns -0 into 0
  return Number.isSafeInteger(number) ? number + 0 : value;
}
