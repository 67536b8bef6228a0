import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, expect, it, vi } from "vitest";
import { type CheckOptions, check } from "../../src/cli/commands/check.ts";
import { listRisksAsWarnings } from "../config/support.ts";

listRisksAsWarnings();

const folder = mkdtempSync(join(tmpdir(), "isthmus-strict-"));
afterAll(() => rmSync(folder, { recursive: true }));
afterEach(() => vi.restoreAllMocks());

async function run(text: string, options: CheckOptions = {}): Promise<{ status: number; output: string }> {
  const file = join(folder, "file.yaml");
  writeFileSync(file, text, { mode: 0o600 });
  let output = "";
  for (const method of ["log", "error"] as const)
    vi.spyOn(console, method).mockImplementation((line) => {
      output += `${line}\n`;
    });
  return { status: await check(file, options), output };
}

const RUN = `clusters:
  shop: { node: to_billing@10.0.0.5, cookie: shop-cookie-12345 }
  billing: { node: to_shop@10.0.0.5, cookie: billing-cookie-12345 }
`;
const FORM = `node: { name: app@10.0.0.5, cookie: shop-cookie-12345 }
topologies: { app: { strategy: dns-poll, config: { query: app.example, node_basename: app } } }
`;

it.each([
  ["isthmus.yaml", RUN],
  ["form.yaml", FORM],
])("check accepts an %s, and fails on warnings only with --strict", async (_, text) => {
  expect(await run(text, { strict: true })).toEqual({
    status: 0,
    output: expect.stringContaining("is valid"),
  });
  const doubtful = text.replace("shop-cookie-12345", "$THE_SHOP_COOKIE");
  const warning = expect.stringMatching(/file\.yaml:\d:\d+: \S+cookie is read literally/);
  expect(await run(doubtful)).toEqual({ status: 0, output: warning });
  expect(await run(doubtful, { strict: true })).toEqual({ status: 3, output: warning });
});

it("check reports the problems of a form.yaml, and works without its secrets", async () => {
  await expect(run(FORM.replace("query", "qeury"))).rejects.toThrow(/file\.yaml:2:\d+: .*Did you mean query/);
  const text = FORM.replace("shop-cookie-12345", "{ file: missing }");
  await expect(run(text)).rejects.toThrow(/node\.cookie cannot be used/);
  expect((await run(text, { withoutSecrets: true })).status).toBe(0);
  expect((await run(FORM, { explain: "a -> b call c" })).status).toBe(2);
});

it("check prints no control characters from the file", async () => {
  const { output } = await run(`${RUN}policy: [{ action: deny, id: "a\\e[2Jb", names: c }]`);
  expect(output).toContain("a\\u001b[2Jb");
});

it("check --explain says that it has not seen the arguments", async () => {
  const text = `${RUN}routes: [{ from: shop, to: billing, name: orders, node: billing@10.0.0.6 }]`;
  const { output } = await run(text, { explain: "shop -> billing call orders" });
  expect(output).toMatch(/allowed.*not seen the arguments.*isthmus status/s);
});

const withCanary = (keys: string): string => `
${RUN}routes:
  - { from: shop, to: billing, node: a@10.0.0.6, function: [Billing.Api.charge/1, Billing.Api.limit/0], structs: [Shop.Order] }
  - { from: shop, to: billing, node: b@10.0.0.6, weight: 10, ${keys} }`;

it.each([
  'function: "Elixir.Billing.Api:charge/1"',
  "function: [Billing.Api.charge/1, Billing.Api.limit/0]",
  "function: Billing.Api.charge/1, structs: [Shop.Coupon]",
])("check notes once that a canary lacks a struct, and passes --strict: %s", async (keys) => {
  const { status, output } = await run(withCanary(keys), { strict: true });
  expect(status).toBe(0);
  expect(output.match(/routes\[1\] does not list Shop.Order under structs/g)).toHaveLength(1);
});

it.each(["function: Billing.Api.charge/1, structs: [Elixir.Shop.Order]", "function: Billing.Api.charge/2"])(
  "check has no note for the route: %s",
  async (keys) => {
    expect((await run(withCanary(keys))).output).not.toContain("note");
  },
);

it("check writes an IPv6 address in a URL with brackets", async () => {
  expect((await run(`${RUN}admin: { listen: { host: "::" } }`)).output).toContain("http://[::]:4390");
});
