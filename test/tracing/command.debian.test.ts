// `isthmus run` with tracing, as an operator sees it. With ISTHMUS_SCREENSHOT=1 it makes the picture of
// docs/guides/tracing.md again.
import { writeFileSync } from "node:fs";
import { chromium } from "playwright-core";
import { afterAll, expect, it } from "vitest";
import { startCollector } from "../../packages/bridge/test/tracing/collector.ts";
import { BridgeCommands, command, start } from "../support/bridge-command.ts";
import { BRIDGE, Ends, startCluster } from "../support/two-bridges.ts";

const ends = new Ends();
afterAll(() => ends.run());

it("exports after a reload, shows the slowest calls with their parts, and counts lost spans", async () => {
  const clusters = await Promise.all(["shop", "billing", "stock"].map((name) => startCluster(ends, name)));
  const [shop, billing, stock] = clusters.map(({ beam }) => beam);
  const collector = ends.add(await startCollector(), (one) => one.close());
  const commands = ends.add(new BridgeCommands(), (one) => one.stop());
  const file = (tracing: string) => `clusters:
${clusters
  .map(
    ({ name, epmd, beam }) => `  ${name}: { node: bridge@127.0.0.1, cookie: cookie_of_${name},
    listen: { host: 127.0.0.1 }, epmd: { port: ${epmd.port} }, discovery: { hosts: [${beam.node}] } }`,
  )
  .join("\n")}
routes:
  - { from: shop, to: billing, name: checkout, node: ${billing!.node} }
  - { from: billing, to: stock, name: reservations, node: ${stock!.node} }
  - { from: stock, to: shop, name: carts, node: ${shop!.node} }
policy:
  - { action: allow, names: [checkout, reservations, carts], trace: true }
  - { action: allow, from: billing, to: stock, rpc: "timer:sleep/1", nodes: ${stock!.node}, trace: true }
admin: { listen: { port: 0 } }
${tracing}`;
  const call = (name: string, ms = 30_000) => `gen_server:call({${name}, ${BRIDGE}}, go, ${ms})`;
  const serve = (name: string, body: string) =>
    `code:ensure_loaded(erpc), register(${name}, spawn(fun Serve() -> receive {'$gen_call', From, go} ->
      ${body}, gen_server:reply(From, ok), Serve() end end))`;
  await shop!.eval(serve("carts", "timer:sleep(25)"));
  // a timeout of receive clears the token
  const work = (ms: number) =>
    `(fun(T) -> timer:sleep(${ms}), seq_trace:set_token(T) end)(seq_trace:get_token())`;
  await stock!.eval(serve("reservations", `${work(15)}, ${call("carts")}, ${work(30)}`));
  await billing!.eval(
    serve("checkout", `${work(10)}, ${call("reservations")}, erpc:call(${BRIDGE}, timer, sleep, [40])`),
  );

  const env = { OTEL_EXPORTER_OTLP_ENDPOINT: collector.url, OTEL_EXPORTER_OTLP_HEADERS: "x-key=hush" };
  const bridge = await commands.run("isthmus.yaml", file(""), env);
  await bridge.ready();
  await shop!.eval(call("checkout"));
  commands.write("isthmus.yaml", file("tracing: { sample: 100% }"));
  bridge.signal("SIGHUP");
  await expect.poll(() => bridge.metric("isthmus_spans_exported_total")).toBe(0);
  await shop!.eval(`${call("checkout")}, catch ${call("'<b>refunds</b>'")}`);
  await expect.poll(() => bridge.metric("isthmus_spans_exported_total")).toBe(5);
  expect(collector.requests[0]).toMatchObject({ url: "/v1/traces", headers: { "x-key": "hush" } });
  const { traceId } = collector.spans.find(({ name }) => name === "call checkout");

  const top = start([command, "top", "--url", bridge.url]);
  const browser = await chromium.launch({
    executablePath: process.env["CHROMIUM"] ?? "/usr/bin/chromium",
    args: ["--disable-gpu", "--disable-quic", "--disable-background-networking", "--disable-sync"],
  });
  ends.add(browser, (one) => one.close());
  ends.add(top, (one) => one.kill());
  const page = await browser.newPage({ viewport: { width: 900, height: 900 } });
  await page.goto(bridge.url);
  await expect
    .poll(() => page.locator("#slowest .part b").allTextContents())
    .toEqual(["checkout", "reservations", "carts", "timer:sleep/1", "<b>refunds</b>"]);
  const first = page.locator("#slowest article").first();
  expect(await first.textContent()).toContain(traceId);
  const [whole, part] = await Promise.all([0, 1].map((i) => first.locator(".bar span").nth(i).boundingBox()));
  expect(part!.x).toBeGreaterThan(whole!.x);
  if (process.env["ISTHMUS_SCREENSHOT"] !== undefined)
    writeFileSync(new URL("trace.png", import.meta.url), await first.screenshot());
  await page.setViewportSize({ width: 375, height: 812 });
  await expect.poll(() => page.evaluate("document.documentElement.scrollWidth")).toBe(375);

  expect(await top.ended).toBe(0);
  expect(
    top.output.replace(/^ *[\d.]+ m?s {2}/gm, "|"),
  ).toContain(`|shop -> billing call checkout  trace ${traceId}
|  billing -> stock call reservations
|    stock -> shop call carts
|  billing -> stock rpc timer:sleep/1
|shop -> ? call <b>refunds</b>  denied`);

  await collector.close();
  expect(await stock!.eval(call("carts"))).toBe("ok");
  await expect
    .poll(async () => (await bridge.get("/status")).text)
    .toContain("the collector cannot be reached");
  expect(await bridge.metric('isthmus_spans_lost_total{reason="unreachable"}'), "it is retried").toBe(0);
  const { text } = await bridge.get("/status");
  expect(text + bridge.output).not.toContain("hush");
});
