import { startNode, startPg } from "@isthmus/core";
import { atom, tuple } from "@isthmus/etf";
import { expect, it } from "vitest";
import { isNightly } from "../../../../test/support/nightly.ts";
import { startRiskyBridge } from "../../../../test/support/risky-bridges.ts";
import { explain } from "../../src/advice/index.ts";
import { generate, NODES } from "./generated.ts";
import { observe } from "./observed.ts";

const SEEDS = isNightly ? 150 : 40;

it.each([
  ["without mirrors", []],
  ["with a mirror", [{ from: "shop", to: "billing", nodes: [NODES.billing[1]!] }]],
])("explain agrees with what a running bridge does, %s", { timeout: 600_000 }, async (_title, mirrors) => {
  const world = await observe(
    { startBridge: startRiskyBridge, explain, startNode, startPg, atom, tuple },
    mirrors,
  );
  const counts = { crossed: 0, stopped: 0 };
  try {
    for (let seed = 0; seed < SEEDS; seed++) {
      const { config, probes } = generate(seed, mirrors);
      await world.reload(config);
      for (const probe of probes) {
        const reached = await world.reached(probe);
        counts[reached.bridge.length + reached.direct.length > 0 ? "crossed" : "stopped"]++;
        const about = `seed ${seed}: ${JSON.stringify({ probe, reached, ...config })}`;
        expect(world.contradictions(config, probe, reached), about).toEqual([]);
      }
    }
  } finally {
    await world.close();
  }
  // The test would prove little if nearly every probe crossed, or nearly every probe was stopped.
  expect(Math.min(counts.crossed, counts.stopped)).toBeGreaterThan(SEEDS);
});
