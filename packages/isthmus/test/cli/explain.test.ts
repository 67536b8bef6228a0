import { expect, it, vi } from "vitest";
import { explainTopic } from "../../src/cli/commands/explain.ts";

function explained(topic: string): { readonly status: number; readonly text: string } {
  const lines: string[] = [];
  const spies = (["log", "error"] as const).map((method) =>
    vi.spyOn(console, method).mockImplementation((text: string) => void lines.push(text)),
  );
  const status = explainTopic(topic.split(" "));
  for (const spy of spies) spy.mockRestore();
  return { status, text: lines.join("\n") };
}

it.each([
  ["NO_PROCESS", /^NO_PROCESS\n\n/],
  ["RELATION_LIMIT", /maxRelationsPerNode[\s\S]*`max_relations`/],
  ["atom_limit", /^ATOM_LIMIT\n\n/],
  ["noproc", /signal denied/],
  ["noconnection", /isthmus status/],
  ["Invalid challenge reply", /HANDSHAKE_COOKIE_REJECTED/],
  ["signal denied", /^signal denied\n\n.*denied/],
  ["max_bytes", /^policy\[\]\.max_bytes\n {2}.*denied/m],
  ["policy[3].max_bytes", /^policy\[\]\.max_bytes\n {2}.*denied/],
  ["clusters.shop.cookie", /^clusters\.NAME\.cookie\n/],
  ["clusters.shop.cokie", /^clusters\n/],
  ["trunk.sites", /^trunk\.sites\n[\s\S]*trunk\.sites\.NAME\.limits\.grace_ms\n/],
  ["topologies", /topologies\.NAME\.strategy/],
  ["etcd", /strategy\.etcd\.prefix/],
  ["strategy etcd", /strategy\.etcd\.prefix/],
  ["dns_poll", /^strategy\.dns-poll\n/],
  ["Cluster.Strategy.Gossip", /^strategy\.gossip\n/],
  ["undef", /rule/],
  ["timeout", /isthmus tap/],
  ["isthmus_ready", /readyz/],
])("explains %s as text that fits a terminal", (topic, expected) => {
  const { status, text } = explained(topic);
  expect(status).toBe(0);
  expect(text).toMatch(expected);
  expect(text).not.toMatch(/^[|#]|\]\(/m);
  expect(Math.max(...text.split("\n").map((line) => line.length))).toBeLessThan(140);
});

it("suggests a correction for a misspelt topic", () => {
  expect(explained("NO_PROCES")).toMatchObject({
    status: 2,
    text: expect.stringContaining("mean no_process?"),
  });
  expect(explained("signal denid").text).toContain("Did you mean signal denied?");
  expect(explained("xyzzy-plugh").text).toContain("Give an error code");
});
