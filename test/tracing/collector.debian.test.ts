// The receiver of the real OpenTelemetry Collector, in otel-tui: a build of it that shows in a terminal what
// it has decoded.
import { homedir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { freePort } from "../support/epmd.ts";
import { OwnedProcess } from "../support/owned-process.ts";
import { startRiskyBridge } from "../support/risky-bridges.ts";
import { BRIDGE, bothWays, Ends, joined, startCluster } from "../support/two-bridges.ts";

const folder = process.env["ISTHMUS_COLLECTOR"] || join(homedir(), ".cache/isthmus/services/collector");
const program = join(folder, "bin/otel-tui");
const ends = new Ends();
afterAll(() => ends.run());

it.skipIf(folder === "none")("a real Collector takes spans with parents, links and errors", async () => {
  const [http, grpc] = [await freePort(), await freePort()];
  const flags = `--host 127.0.0.1 --http ${http} --grpc ${grpc} --disable-internal-metrics`;
  const collector = await OwnedProcess.start(
    "otel-tui",
    "script",
    ["-qfc", `stty cols 220 rows 50; exec "$PROGRAM" ${flags}`, "/dev/null"],
    { PROGRAM: program, AUTH_TOKEN: "hush", TERM: "xterm", LC_ALL: "C.UTF-8" },
  );
  ends.add(collector, (one) => one.stop());
  const [shop, billing] = await Promise.all(["shop", "billing"].map((name) => startCluster(ends, name)));
  const options = {
    clusters: { shop: shop.options, billing: billing.options },
    routes: [bothWays(shop, "billing")[1], bothWays(billing, "shop")[1]],
    policy: [{ action: "allow", names: ["orders"], trace: true }],
  };
  const bridge = ends.add(await startRiskyBridge(options), (one) => one.close());
  await joined(bridge);
  await expect.poll(() => fetch(`http://127.0.0.1:${http}`).catch(() => undefined)).toBeDefined();
  const call = (name: string) => `catch gen_server:call({${name}, ${BRIDGE}}, {echo, 1})`;
  const send = async (address: string, body: string, key = "hush") => {
    const headers = { authorization: `Bearer ${key}` };
    const otlp = { url: `http://127.0.0.1:${address}`, headers, gzip: true };
    await bridge.reload({ ...options, tracing: { sample: 1, otlp } });
    await shop.beam.eval(body);
  };

  // the first call has the label as its parent, the second as a link
  const label = `{isthmus, <<"00-${"1".repeat(32)}-${"2".repeat(16)}-01">>}`;
  const calls = `code:ensure_loaded(seq_trace), seq_trace:set_token(label, ${label}), seq_trace:set_token(serial, {0, 0}),
    ${call("orders")}, ${call("orders")}, seq_trace:set_token([]), ${call("refunds")}`;
  await send(`${http}/v1/traces`, calls);
  await expect.poll(() => bridge.status().tracing).toMatchObject({ exported: 3, problem: undefined });
  await expect.poll(() => collector.output).toContain("refunds");

  for (const [address, key, hint] of [
    [`${http}/v1/traces`, "wrong", "tracing.headers"],
    [`${http}/v1/trace`, "hush", "the path"],
    [`${grpc}/v1/traces`, "hush", "gRPC"],
  ]) {
    await send(address, call("orders"), key);
    await expect.poll(() => bridge.status().tracing.problem ?? "").toContain(hint);
  }
});
