// Gives a program's options the same checks as a file, at the start and in each reload.
import type { Clock, Logger } from "@isthmus/wire";
import { pathText } from "@isthmus/wire/internal";
import { findWarnings, SLICE_MS } from "../advice/warnings.ts";
import { entryPath } from "../plan/acceptance.ts";
import type { BridgeOptions } from "../plan/options.ts";
import type { OptionProblem } from "../plan/problems.ts";
import { requireValid } from "../plan/read-options.ts";

/** Marks options that `isthmus run` has just checked. It logs their warnings itself, with their lines. */
export const ALREADY_CHECKED: unique symbol = Symbol.for("isthmus.alreadyChecked");

/**
 * Logs the warnings about valid options. It pauses now and then, so that a running bridge keeps forwarding.
 * @throws IsthmusError `BRIDGE_OPTIONS_INVALID` with every risk that its entry does not accept
 */
export async function refuseRisks(options: BridgeOptions, logger: Logger, clock: Clock): Promise<void> {
  const problems: OptionProblem[] = [];
  let sliceStart = clock.now();
  // A result of `loadConfig` has an `admin`, but this bridge starts no admin server.
  for (const _ of findWarnings({ ...options, admin: undefined }, problems)) {
    if (clock.now() - sliceStart < SLICE_MS) continue;
    await new Promise<void>((resolve) => clock.after(0, resolve, { keepAlive: true }));
    sliceStart = clock.now();
  }

  const errors = problems.filter(({ severity }) => severity === "error").map(withHowToAccept);
  requireValid({ options, errors });
  for (const { path, message, name } of problems) {
    const key = pathText(path);
    logger.warn({ key, warning: name, reason: `${key} ${message}` }, "option warning");
  }
}

function withHowToAccept(risk: OptionProblem): OptionProblem {
  const how = `To accept this risk, add acceptWarnings: ["${risk.name}"] to ${pathText(entryPath(risk.path))}.`;
  return { ...risk, message: `${risk.message} ${how}` };
}
