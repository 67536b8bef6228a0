import type { TermWriter } from "@isthmus/etf";
import { isDangerous, isDangerousPayload } from "../../src/policy/dangerous-requests.ts";
import { type Receiver, readForm } from "../../src/policy/form.ts";
import { OPERATIONS } from "../../src/policy/operation.ts";

/** The operation that a rule or an entry must allow for a message. */
export function operationOf(out: TermWriter, receiver: Receiver = "process"): string {
  const dangerous = receiver === "subscriber" ? isDangerousPayload(out, 0, false) : isDangerous(out, false);
  return dangerous ? "spawn" : OPERATIONS[readForm(out, receiver).operation]!;
}
