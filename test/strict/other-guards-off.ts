// Turns off everything that the bridge knows about dangerous names and requests, which no configuration can
// do. A test that imports this file first is protected only by what its options list.
import { vi } from "vitest";
import { RESERVED_NAMES } from "../../packages/bridge/src/plan/reserved-names.ts";
import { Broadcasts } from "../../packages/bridge/src/router/boundary/broadcasts.ts";
import { Supervisors } from "../../packages/bridge/src/router/boundary/supervisors.ts";
import { SystemProcesses } from "../../packages/bridge/src/router/boundary/system-processes.ts";

vi.mock("../../packages/bridge/src/policy/dangerous-requests.ts", async (original) => ({
  ...(await original<object>()),
  isDangerous: () => false,
  isDangerousPayload: () => false,
  replyAddress: () => undefined,
  isSocketMessage: () => false,
}));

(RESERVED_NAMES as Set<string>).clear();
vi.spyOn(SystemProcesses.prototype, "nameOf").mockReturnValue(undefined);
vi.spyOn(Supervisors.prototype, "has").mockReturnValue(false);
vi.spyOn(Broadcasts.prototype, "isFilteredByTopic").mockReturnValue(false);
