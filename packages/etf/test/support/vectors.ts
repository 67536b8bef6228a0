import { readFileSync } from "node:fs";

/** An entry of etf_encode.json, which records the output of `term_to_binary` in several releases. */
export interface EncodeVector {
  readonly otp: readonly number[];
  readonly kind: readonly string[];
  readonly erl: string;
  /** Missing for outputs above 1200 bytes. */
  readonly hex?: string;
}

/** An entry of etf_decode.json, which records the result of `binary_to_term` in several releases. */
export interface DecodeVector {
  readonly otp: readonly number[];
  readonly erl: string;
  readonly hex: string;
  readonly result: "ok" | "badarg";
  readonly reenc?: string;
  readonly used?: number;
}

const folder = new URL("../../../../test/vectors/", import.meta.url);

export const encodeVectors: readonly EncodeVector[] = load("etf_encode.json");
export const decodeVectors: readonly DecodeVector[] = load("etf_decode.json");

function load<T>(name: string): T[] {
  return JSON.parse(readFileSync(new URL(name, folder), "utf8")) as T[];
}
