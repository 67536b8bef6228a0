// With the atom `error_info`, a stack trace can name a function. Both readers of the copier must notice it.

import { type Atom, atom } from "../terms/atom.ts";

export const ERROR_INFO: Atom = /* @__PURE__ */ atom("error_info");
const TEXT = /* @__PURE__ */ Buffer.from("error_info");

/** Whether `bytes[start, end)` spells `error_info`. */
export function isErrorInfo(bytes: Buffer, start: number, end: number): boolean {
  if (end - start !== 10) return false;
  for (let i = 0; i < 10; i++) if (bytes[start + i] !== TEXT[i]) return false;
  return true;
}
