// Test files with real peers share their process. This runs after each, so that it leaves nothing to the next
// one.
import { afterAll, vi } from "vitest";
import { stopOwned } from "./tidy.ts";

afterAll(async () => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
  await stopOwned();
});
