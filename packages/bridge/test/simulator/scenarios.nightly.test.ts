import { expect, it } from "vitest";
import { simulate } from "./simulate.ts";

it.concurrent.each(["", "balanced", "mirrors", "trusted", "sites", "sites, mirrors"])(
  "all scenarios of up to two steps, with the rarer steps too, keep the guarantees in the setting '%s'",
  { timeout: 3_600_000 },
  async (setting) => {
    const output = await simulate("--search", 2, "--wide", "--with", setting);
    expect(output).toMatch(/^\d{4,} scenarios, 0 with a violation\n$/);
  },
);
