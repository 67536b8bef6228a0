import { register, startEpmdServer } from "@isthmus/epmd-client";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { nameProblem } from "../../src/form/name-problem.ts";

const { signal } = new AbortController();

describe("a connection that fails because of a name", () => {
  it.each([
    ["shop@10.0.0.5", "shop@web1", "long name (shop@10.0.0.5) to a node with a short name (shop@web1)"],
    [
      "shop@web1",
      "shop@web2.example",
      "long name (shop@web2.example) to a node with a short name (shop@web1)",
    ],
  ])("from %s to %s: one is short", async (node, peer, message) => {
    expect(await nameProblem(node, peer, signal)).toContain(message);
  });

  it("lists the names that the peer's epmd knows", async () => {
    const server = await startEpmdServer({ port: 0 });
    vi.stubEnv("ERL_EPMD_PORT", String(server.port));
    onTestFinished(async () => {
      vi.unstubAllEnvs();
      await server.close();
    });
    const why = (peer: string) => nameProblem("me@127.0.0.1", peer, signal);
    expect(await why("shop@127.0.0.1")).toContain(
      "shop is not registered with epmd on 127.0.0.1. That epmd lists no nodes.",
    );
    const shop = await register({
      name: "shop2",
      port: 5000,
      keep: false,
      epmd: { host: "127.0.0.1", port: server.port },
    });
    expect(await why("shop@127.0.0.1")).toContain(
      "shop is not registered with epmd on 127.0.0.1. That epmd lists shop2.",
    );
    expect(await why("shop2@127.0.0.1")).toContain("It must be named exactly shop2@127.0.0.1");
    await shop.close();
    await server.close();
    expect(await why("shop2@127.0.0.1"), "epmd is down").toBeUndefined();
  });
});
