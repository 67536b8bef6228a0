// Pastes the manual's route into Alertmanager configurations that already have a pager, and asks amtool who
// gets each of our alerts.
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { parse, stringify } from "yaml";
import { fromManual } from "../support/machines.ts";
import { root } from "../support/pages.ts";

interface Route {
  readonly receiver: string;
  readonly matchers?: readonly string[];
  readonly group_by?: readonly string[];
  readonly routes?: readonly Route[];
}
type Labels = Readonly<Record<string, string>>;

const OUR_ROUTES: readonly Route[] = parse(fromManual("docs/reference/alerts.md", "# alertmanager.yml")).route
  .routes;
const OUR_ALERTS: readonly Labels[] = parse(
  readFileSync(join(root, "packages/isthmus/monitoring/alerts.yaml"), "utf8"),
)
  .groups.flatMap(({ rules }: { rules: unknown[] }) => rules)
  .filter(({ alert }: { alert?: string }) => alert !== undefined)
  .map(({ alert, labels }: { alert: string; labels: Labels }) => ({ alertname: alert, ...labels }));
const OTHER_ALERTS: readonly Labels[] = [
  { alertname: "DiskFull", severity: "critical" },
  { alertname: "DiskFilling", severity: "warning" },
  { alertname: "ReplicaBehind", severity: "critical", team: "database" },
];

const DATABASE: Route = { matchers: ['team="database"'], receiver: "database" };
const TREES: Readonly<Record<string, Route>> = {
  "pages for critical alerts": {
    receiver: "mail",
    group_by: ["alertname"],
    routes: [DATABASE, { matchers: ['severity="critical"'], receiver: "pager" }],
  },
  "pages by default": { receiver: "pager", group_by: ["alertname"], routes: [DATABASE] },
};

const folder = mkdtempSync(join(tmpdir(), "isthmus-alertmanager-"));
afterAll(() => rmSync(folder, { recursive: true }));

function receiversOf(route: Route, alerts: readonly Labels[]): string[] {
  const file = join(folder, "alertmanager.yml");
  const receivers = ["mail", "chat", "pager", "database"].map((name) => ({ name }));
  writeFileSync(file, stringify({ route, receivers }));

  return alerts.map((alert) => {
    const labels = Object.entries(alert).map(([name, value]) => `${name}=${value}`);
    const args = ["config", "routes", "test", `--config.file=${file}`, ...labels];
    return execFileSync("amtool", args, { encoding: "utf8", stdio: "pipe" }).trim();
  });
}

describe.each(Object.entries(TREES))("in a tree that %s", (_, before) => {
  const after = { ...before, routes: [...OUR_ROUTES, ...before.routes!] };

  it("our critical alerts reach the pager, and our warnings do not", () => {
    const expected = OUR_ALERTS.map(({ severity }) => (severity === "critical" ? "pager" : "chat"));
    expect(new Set(expected).size).toBe(2);
    expect(receiversOf(after, OUR_ALERTS)).toEqual(expected);
  });

  it("other alerts keep their receivers", () => {
    expect(receiversOf(after, OTHER_ALERTS)).toEqual(receiversOf(before, OTHER_ALERTS));
  });
});

// amtool does not show groups. A route inherits `group_by` from its parent.
it("all critical alerts of one pool make one page", () => {
  const [{ group_by, routes }] = OUR_ROUTES as [Route];
  expect(routes!.map((child) => child.group_by ?? group_by)).toEqual([["job", "namespace"]]);
});
