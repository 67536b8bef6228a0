import { isIsthmusError } from "@isthmus/wire";
import { afterEach, beforeEach, type MockInstance, vi } from "vitest";
import type { OwnClusterOptions } from "../../../bridge/src/plan/options.ts";
import type { BridgeConfig } from "../../src/config/config.ts";
import { YamlSource } from "../../src/config/yaml-source.ts";

/**
 * In the calling file's tests, a configuration loads despite its risks, which are listed among its warnings.
 * risks.test.ts checks that they are refused.
 */
export function listRisksAsWarnings(): void {
  let refusal: MockInstance;
  beforeEach(() => {
    refusal = vi.spyOn(YamlSource.prototype, "refuseRisks").mockReturnValue();
  });
  afterEach(() => refusal.mockRestore());
}

/** The error message for a configuration, or an empty string if it is accepted. */
export async function refusalOf(parsed: Promise<unknown>): Promise<string> {
  try {
    await parsed;
  } catch (error) {
    if (isIsthmusError(error) && error.code === "CONFIG_INVALID") return error.message;
    throw error;
  }
  return "";
}

/** A cluster that the bridge is in. */
export function ownCluster(clusters: BridgeConfig["clusters"], id: string): OwnClusterOptions {
  const cluster = clusters[id]!;
  if ("site" in cluster) throw new Error(`${id} is of another site`);
  return cluster;
}
