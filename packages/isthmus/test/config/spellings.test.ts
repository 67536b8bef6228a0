import { expect, it } from "vitest";
import { parseConfig } from "../../src/config/config.ts";
import { listRisksAsWarnings } from "./support.ts";

listRisksAsWarnings();

const CLUSTERS = `
clusters:
  shop: { node: bridge@10.0.0.5, cookie: Xhd7dhJ3kd9Q }
  billing: { node: billing_bridge@10.0.0.5, cookie: Kd82hdUz73hw }
`;
const load = (more: string) => parseConfig(CLUSTERS + more, { file: "isthmus.yaml", env: {} });
const warningsOf = async (more: string) =>
  (await load(more)).warnings.map(({ key, message }) => `${key} ${message}`);
const rule = (rpc: string) =>
  `policy:\n  - action: allow\n    from: shop\n    to: billing\n    nodes: b@10.0.0.6\n    rpc: ${rpc}\n`;
const route = (text: string) =>
  `routes:\n  - from: shop\n    to: billing\n    nodes: b@10.0.0.6\n    ${text}\n`;

it.each(["fun invoices:create/2", '"&Billing.create/2"', "[fun invoices:create/2, fun invoices:get/1]"])(
  "%s is a function, without a warning",
  async (text) => expect(await warningsOf(rule(text))).toEqual([]),
);

it("a route's function may start with fun, but two functions in one string are a mistake", async () => {
  expect(await warningsOf(route("function: fun invoices:create/2"))).toEqual([]);
  await expect(load(rule("fun a:b/1, fun a:c/1"))).rejects.toThrow("is read as the single name");
});

it.each([
  rule("&Billing.delete/1"),
  rule("[&Billing.delete/1, Billing.get/1]"),
  route("function: &Billing.get/1"),
])("a capture without quotes is refused, and the message says why: %s", (text) =>
  expect(load(text)).rejects.toThrow("starts with & as an anchor. Put the value in quotes."),
);

it("an unknown name in accept_warnings gets a warning, but a warning that does not occur may be accepted", async () => {
  expect(await warningsOf(route("name: orders\n    accept_warnings: otp_proces"))).toEqual([
    "routes[0].accept_warnings is not the name of a warning, so it accepts nothing. Did you mean otp_process?",
  ]);
  expect(await warningsOf(route("name: orders\n    accept_warnings: [supervisor, all]"))).toEqual([
    expect.stringContaining("routes[0].accept_warnings[1] is not the name of a warning"),
  ]);
});
