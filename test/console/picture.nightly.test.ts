// The console of `isthmus run` between real Elixir nodes. With ISTHMUS_SCREENSHOT=1, this test writes docs/console.png.
import { writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { chromium } from "playwright-core";
import { expect, it, onTestFinished } from "vitest";
import { version } from "../../packages/isthmus/src/version.ts";
import { BridgeCommands } from "../support/bridge-command.ts";
import { ElixirNodes } from "../support/elixir-node.ts";

const CLUSTERS = { shop: 3, billing: 2, stock: 1 };
const ROUTES = `routes:
  - { from: shop, to: billing, name: Billing.Orders, nodes: "billing*", balance: least_busy }
  - { from: shop, to: billing, function: Billing.Invoices.create/2, nodes: "billing*", balance: round_robin }
  - { from: billing, to: stock, name: Stock.Reservations, nodes: "stock*" }
`;

it("shows the version, the traffic of real nodes, and a denied call", async () => {
  const [nodes, commands] = [await ElixirNodes.start(), new BridgeCommands()];
  onTestFinished(() => commands.stop().then(() => nodes.stop()));
  const script = fileURLToPath(new URL("picture.exs", import.meta.url));
  let text = `boundary: strict\nadmin: { listen: { port: 0 } }\n${ROUTES}clusters:\n`;
  for (const [id, length] of Object.entries(CLUSTERS)) {
    const hosts = Array.from({ length }, (_, i) => `${id}${i + 1}@127.0.0.1`);
    for (const name of hosts)
      await nodes.node(name, script, `cookie_of_${id}`, ["--no-halt", "--erl", "+S 1 +sbwt none"]);
    text += `  ${id}: { node: from_${id}@127.0.0.1, cookie: cookie_of_${id}, listen: { host: 127.0.0.1 }, discovery: { hosts: [${hosts}] } }\n`;
  }
  const bridge = await commands.run("isthmus.yaml", text, { ERL_EPMD_PORT: String(nodes.epmd.port) });
  await bridge.ready();

  const browser = await chromium.launch({
    executablePath: process.env["CHROMIUM"] ?? "/usr/bin/chromium",
    args: ["--disable-gpu", "--disable-quic", "--disable-background-networking", "--disable-sync"],
  });
  onTestFinished(() => browser.close());
  const page = await browser.newPage({ reducedMotion: "reduce", viewport: { width: 1120, height: 1230 } });
  await page.goto(bridge.url);
  const line = page.locator("#traffic tr", { hasText: "Billing.Orders" }).locator("polyline");
  await expect.poll(async () => (await line.getAttribute("points"))!.split(" ").length).toBeGreaterThan(10);
  await page.locator("#refusals article", { hasText: "Billing.Refunds" }).first().waitFor();
  expect(await page.locator("body").textContent()).toContain(version());

  const { y, height } = (await page.locator("#refusals").boundingBox())!;
  const clip = { x: 0, y: 0, width: 1120, height: y + height + 20 };
  const picture = await page.screenshot({ fullPage: true, clip });
  if (process.env["ISTHMUS_SCREENSHOT"] !== undefined)
    writeFileSync(new URL("../../docs/console.png", import.meta.url), picture);
});
