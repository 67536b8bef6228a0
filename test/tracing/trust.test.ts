// With full trust nothing is classified, and calls go to mirrors. The nodes have the newest release.

import { afterAll, expect, it } from "vitest";
import { startCollector } from "../../packages/bridge/test/tracing/collector.ts";
import { needsOtp } from "../support/peers.ts";
import { startRiskyBridge } from "../support/risky-bridges.ts";
import { Ends, startCluster, until } from "../support/two-bridges.ts";

const ends = new Ends();
afterAll(() => ends.run());

it("carries labels and the tokens of applications between clusters with full trust", async (context) => {
  needsOtp(context, 29);
  const [a, b] = await Promise.all(["a", "b"].map((name) => startCluster(ends, name, { otp: 29 })));
  const collector = ends.add(await startCollector(), (one) => one.close());
  const bridge = await startRiskyBridge({
    clusters: { a: a!.options, b: b!.options },
    routes: [],
    pairs: [{ clusters: ["a", "b"], trust: "full" }],
    tracing: { sample: 1, otlp: { url: collector.url } },
  });
  ends.add(bridge, (one) => one.close());
  const [here, there] = [a!.beam, b!.beam].map(({ node }) => `'${node}'`);
  for (const [{ beam }, other] of [
    [a!, there],
    [b!, here],
  ] as const)
    await until(
      async () => (await beam.eval(`lists:member(${other}, nodes(hidden))`)) === "true",
      "mirrors are there",
    );
  const echo = (node) => `gen_server, call, [{orders, ${node}}, {echo, 1}]`;
  const load = "code:ensure_loaded(erpc), code:ensure_loaded(seq_trace)";
  await b!.beam.eval(load);
  expect(await a!.beam.eval(`${load}, {erpc:call(${there}, ${echo(here)}), seq_trace:get_token()}`)).toBe(
    "{1,[]}",
  );
  expect(
    await a!.beam.eval(`seq_trace:set_token(label, own), There = erpc:call(${there}, seq_trace, get_token, [label]),
      apply(${echo(there)}), Here = seq_trace:get_token(label), seq_trace:set_token([]), {There, Here}`),
  ).toBe("{{label,own},{label,own}}");
  // a label beyond the limit costs its call, not the connection
  expect(
    await a!.beam.eval(`seq_trace:set_token(label, lists:seq(1, 70000)),
      {'EXIT', {Why, _}} = (catch gen_server:call({orders, ${there}}, {echo, 1})), seq_trace:set_token([]), Why`),
  ).toBe("system_limit");
  // its answer goes to an alias that is not its monitor
  expect(
    await a!.beam.eval(`{gen_server:multi_call([${there}], orders, {echo, 1}), seq_trace:get_token()}`),
  ).toBe(`{{[{${there},1}],[]},[]}`);
  await bridge.close();
  const named = (name: string) => collector.spans.filter((span) => span.name === name);
  expect(named("call orders").map(({ parentSpanId }) => parentSpanId)).toEqual([
    named("rpc gen_server:call/2")[0].spanId,
    undefined,
    undefined,
    undefined,
  ]);
  expect(named("call orders").map(({ status }) => status?.message)).toEqual([
    undefined,
    undefined,
    "system_limit",
    undefined,
  ]);
});
