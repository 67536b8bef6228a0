import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { parse } from "yaml";
import { custom } from "../src/custom/index.ts";
import { loadStrategy, STRATEGY_NAMES } from "../src/registry.ts";
import { jsonService, Reply } from "./support/json-service.ts";
import { runStrategy } from "./support/run-strategy.ts";

const page = readFileSync(new URL("../../../docs/guides/discovery.md", import.meta.url), "utf8");
const examples = Array.from(page.matchAll(/```yaml\n(strategy: [\s\S]*?)```/g), ([, text]) =>
  parse(text!.replaceAll(/\$\{\w+\}/g, "token")),
);

it.each(STRATEGY_NAMES)("the page of discovery has a section for %s, with a valid example", async (name) => {
  expect(page).toContain(`\n## ${name}\n`);
  const { config } = examples.find(({ strategy }) => strategy === name);
  (await loadStrategy(name)).from(config);
});

/**
 * Runs the manual's example for a provider against a mock service with these responses.
 * @returns its first report
 */
async function firstReport(host: string, answer: Parameters<typeof jsonService>[0], more = {}) {
  const { config } = examples.find((one) => one.config.url?.includes(host));
  const { url, requests } = await jsonService(answer);
  const run = runStrategy(
    custom.from({ ...config, ...more, url: config.url.replace(/^https:..[^/]+/, url) }),
  );
  await expect.poll(() => run.reports).not.toEqual([]);
  expect(requests.at(-1)!.headers.authorization).toBe(config.headers?.authorization);
  return run.reports[0];
}

it("its example for Tailscale finds the devices", async () => {
  const devices = [{ addresses: ["100.87.74.78", "fd7a:115c:a1e0::1"], name: "shop.tail.ts.net" }];
  // With a basename pattern, the strategy would query the hosts' epmds.
  const report = await firstReport("tailscale", () => ({ devices }), { node_basename: "shop" });
  expect(report).toEqual({ ok: true, nodes: ["shop@100.87.74.78"] });
});

it("its example for Hetzner finds the servers of all pages, also beside one without a private network", async () => {
  const report = await firstReport("hetzner", ({ query, url }) =>
    query["page"] === undefined
      ? new Reply({ servers: [{ private_net: [{ ip: "10.0.0.2" }] }, { private_net: [] }] }, 200, {
          link: `<${url}&page=9>; rel="last", <${url}&page=2>; rel="next"`,
        })
      : new Reply({ servers: [{ private_net: [{ ip: "10.0.0.3" }] }] }, 200, {
          link: '</v1/servers>; rel="prev"',
        }),
  );
  expect(report).toEqual({ ok: true, nodes: ["shop@10.0.0.2", "shop@10.0.0.3"] });
});

it("its example for an inventory finds name, address and port", async () => {
  const report = await firstReport("inventory", () => /your own: (.*)/.exec(page)![1]);
  expect(report).toEqual({
    ok: true,
    nodes: ["shop@db1"],
    endpoints: { "shop@db1": { host: "10.0.0.5", port: 4380 } },
  });
});
