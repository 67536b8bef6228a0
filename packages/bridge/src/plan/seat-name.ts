import { createHash } from "node:crypto";
import { Atom, atom, type Term } from "@isthmus/etf";

const PREFIX = "isthmus_seat ";
const MAX_ATOM_LENGTH = 255;

/** The registered name of a seat, which is also the group of its mark. Other releases use the same name. */
export function seatName(pool: string, cluster: string, scope: string): Atom {
  const name = PREFIX + [pool, cluster, scope].map((part) => JSON.stringify(part)).join(" ");
  if (name.length <= MAX_ATOM_LENGTH) return atom(name);
  return atom(PREFIX + createHash("sha256").update(name).digest("hex"));
}

/** Whether a group or a process is named like a seat of any pool. */
export function isSeatName(name: Term | undefined): boolean {
  return name instanceof Atom && name.text.startsWith(PREFIX);
}
