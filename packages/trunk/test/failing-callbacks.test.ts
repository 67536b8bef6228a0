import { describe, expect, it, vi } from "vitest";
import { FAILURES, failingLogger } from "../../../test/support/failures.ts";
import { TwoSites } from "./two-sites.ts";

describe.each(FAILURES)("a callback that %s", (_how, fail) => {
  it("as admit refuses the site", async () => {
    const sites = new TwoSites({}, { admit: fail });
    await sites.settle();
    expect(sites.south.events).toEqual([]);
    expect(sites.acceptor.refused.size).toBe(1);
  });

  it.each(["dials", "accepts"])("as onSession of the site that %s ends only that session", async (role) => {
    const onSession = vi.fn().mockImplementationOnce(fail);
    const sites = role === "dials" ? new TwoSites({ onSession }) : new TwoSites({}, { onSession });
    await sites.pass(2000);
    expect(onSession).toHaveBeenCalledTimes(2);
    expect([sites.dialed.state, sites.accepted.state]).toEqual(["up", "up"]);
  });

  it("as the logger, or once as onPeer, lets the link come up", async () => {
    const logger = failingLogger(fail);
    const sites = new TwoSites({ logger, onPeer: vi.fn().mockImplementationOnce(fail) }, { logger });
    await sites.pass(2000);
    expect([sites.north.events, sites.south.events]).toEqual([["up"], ["up"]]);
  });
});
