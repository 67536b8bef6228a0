import type { Logger } from "@isthmus/wire";
import { expect, it } from "vitest";
import { FakeClock } from "../../../../test/support/fake-clock.ts";
import { CompiledRule } from "../../src/plan/rule.ts";
import { Decision } from "../../src/policy/decision.ts";
import { AuditLog } from "../../src/traffic/audit.ts";

it("every caller gets its own line, and no count is lost", () => {
  const clock = new FakeClock();
  const lines: Readonly<Record<string, unknown>>[] = [];
  const log = (fields: object): void => void lines.push({ ...fields });
  const audit = new AuditLog({ debug: log, info: log, warn: log, error: log }, clock);
  const decision = new Decision(
    new CompiledRule("audited", { action: "allow", pid: true, audit: true }),
    clock,
  );
  const send = (node: string, times = 1): void => {
    const describe = () => ({ cluster: "shop", node, operation: "call", target: "orders" });
    for (let i = 0; i < times; i++) audit.apply(decision, 1, 0, { describe });
  };
  const seen = () => lines.splice(0).map(({ node, repeated = 0 }) => `${node} ${repeated}`);
  send("alice");
  send("bob", 3);
  clock.advance(10_000);
  send("carol", 2);
  expect(seen()).toEqual(["alice 0", "bob 0", "carol 0"]);
  clock.advance(20_000);
  expect(seen()).toEqual(["bob 2"]);
  clock.advance(11_000);
  expect(seen()).toEqual(["carol 1"]);
  // More callers than the log's rate limit lets through, and than there are windows.
  for (let i = 0; i < 1500; i++) send(`node${i}`, 2);
  audit.close();
  expect(new Set(seen()).size).toBe(3000);
});

it("a node that invents names does not flood the log, nor hide log lines about others", {
  tags: ["long"],
}, () => {
  const clock = new FakeClock();
  const lines: Readonly<Record<string, unknown>>[] = [];
  const log = (fields: object, message: string): void => void lines.push({ ...fields, message });
  const logger: Logger = { debug: log, info: log, warn: log, error: log };
  const audit = new AuditLog(logger, clock);
  const deny = (cluster: string, node: string, target: string): unknown =>
    audit.deny({ cluster, node, operation: "send", target });
  for (let i = 0; i < 60_000; i++) deny("shop", "evil@h", `made_up${i}`);
  deny("shop", "good@h", "orders");
  deny("billing", "b@h", "orders");
  expect(audit.total).toBe(60_002);
  expect(lines).toHaveLength(52);
  expect(lines.slice(-2)).toMatchObject([
    { cluster: "shop", node: "good@h", target: "orders", total: 60_001 },
    { cluster: "billing", node: "b@h", target: "orders", total: 60_002 },
  ]);
  clock.advance(30_000);
  expect(lines.slice(52)).toEqual([
    {
      message: "log lines omitted",
      of: "signal denied",
      cluster: "shop",
      omitted: 59_950,
      lastSource: "evil@h",
    },
  ]);
});
