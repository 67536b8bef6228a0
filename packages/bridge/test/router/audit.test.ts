import type { Logger } from "@isthmus/wire";
import { expect, it } from "vitest";
import { FakeClock } from "../../../../test/support/fake-clock.ts";
import { AuditLog } from "../../src/traffic/audit.ts";

it("a node that invents names does not flood the log, nor hide log lines about others", () => {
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
