import { BRIDGE_LOG } from "@isthmus/bridge/internal";
import { CLIENT_LOG } from "@isthmus/client/internal";
import { CORE_LOG } from "@isthmus/core/internal";
import { EPMD_LOG } from "@isthmus/epmd-client/internal";
import { STRATEGIES_LOG } from "@isthmus/strategies/internal";
import { TRUNK_LOG } from "@isthmus/trunk/internal";
import { type LogFacts, WIRE_LOG } from "@isthmus/wire/internal";
import { ISTHMUS_LOG } from "../log-messages.ts";

/** The log messages of every package, keyed by the package's folder name. */
export const LOG_MESSAGES: Readonly<Record<string, LogFacts>> = {
  bridge: BRIDGE_LOG,
  client: CLIENT_LOG,
  core: CORE_LOG,
  "epmd-client": EPMD_LOG,
  isthmus: ISTHMUS_LOG,
  strategies: STRATEGIES_LOG,
  trunk: TRUNK_LOG,
  wire: WIRE_LOG,
};
