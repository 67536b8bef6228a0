// The atoms that never count against the limit on new atoms. Their number is fixed by the file, and without
// them a node that has used up its share could not even call a function without arguments.

import { STREAM_PROTOCOL } from "@isthmus/core/internal";
import { KnownNames } from "@isthmus/etf/raw";
import type { Plan } from "../plan/plan.ts";

/** The atoms around a call, a cast and an answer, all of which OTP has anyway. */
const PROTOCOL = "erpc execute_call execute_cast rex call cast user $gen_call $gen_cast alias return";
const STREAMS = [STREAM_PROTOCOL.module.text, STREAM_PROTOCOL.function.text];

const byPlan = new WeakMap<Plan, KnownNames>();

/** The modules, functions and registered names that a plan allows without a pattern. */
export function spelledNames(plan: Plan): KnownNames {
  const known = byPlan.get(plan);
  if (known !== undefined) return known;

  const allowing = plan.rules.ordered.filter(({ allows }) => allows);
  const functions = allowing.flatMap((rule) => rule.functions);
  const patterns = [
    ...functions.map((one) => one.function),
    ...allowing.flatMap(({ subject, targets }) => (subject === "name" ? targets : [])),
  ];
  const texts = [
    ...PROTOCOL.split(" "),
    ...STREAMS,
    ...functions.map(({ module }) => module),
    ...patterns.filter(({ literal }) => literal).map(({ text }) => text),
  ];

  const names = new KnownNames();
  for (const bytes of texts.map((text) => Buffer.from(text))) names.atoms.see(bytes, 0, bytes.length, false);
  byPlan.set(plan, names);
  return names;
}
