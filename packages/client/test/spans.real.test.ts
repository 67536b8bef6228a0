import { setTimeout } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { context, trace } from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import {
  BasicTracerProvider,
  InMemorySpanExporter,
  SimpleSpanProcessor,
} from "@opentelemetry/sdk-trace-base";
import { afterAll, beforeAll, expect, it } from "vitest";
import { ElixirNodes } from "../../../test/support/elixir-node.ts";
import { atom, type Client, toTerm, tuple } from "../src/index.ts";

const exporter = new InMemorySpanExporter();
const tracer = new BasicTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).getTracer(
  "test",
);
let nodes: ElixirNodes;
let shop: Client;

function active(): string | null {
  const span = trace.getActiveSpan()?.spanContext();
  return span === undefined ? null : `00-${span.traceId}-${span.spanId}-0${span.traceFlags}`;
}

/** The traceparent of a new span, and the result of `run` in it. */
const inSpan = (run: () => Promise<unknown>) =>
  tracer.startActiveSpan("request", async () => [active(), await run()] as const);

beforeAll(async () => {
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  nodes = await ElixirNodes.start();
  const { name } = await nodes.node(
    "shop1@127.0.0.1",
    fileURLToPath(new URL("elixir/spans.exs", import.meta.url)),
  );
  // the socket remembers this span
  shop = await tracer.startActiveSpan("start", () => nodes.connect(name));
  shop.node.serve("js", {
    async call(request) {
      await setTimeout(typeof request === "number" ? request : 1);
      trace.getActiveSpan()?.setAttribute("ignored", true).addEvent("ignored");
      tracer.startSpan("served").end();
      return toTerm(active());
    },
  });
  shop.node.processes.expose({ "js:parent/0": () => toTerm(active()) });
});
afterAll(async () => {
  context.disable();
  await shop?.close();
  await nodes?.stop();
});

it("concurrent calls, casts and functions each carry their own span, or none if there is none", async () => {
  const first = shop.server("first");
  const requests = [() => first.call("parent"), () => shop.call("Spans", "parent", [])];
  for (const request of requests) {
    const [, none] = await Promise.all([inSpan(request), request()]);
    expect(none).toBeNull();
    for (const [sent, seen] of await Promise.all(Array.from({ length: 50 }, () => inSpan(request))))
      expect(seen).toBe(sent);
  }
  const [sent] = await inSpan(() => first.cast("parent"));
  expect(await first.call("cast")).toBe(sent);
  expect(await first.call("token")).toEqual([]);
  const [span, token] = await inSpan(() => first.call("token"));
  expect(token).toEqual([0, ["isthmus", span], 1, expect.anything(), 0]);
});

it("a trace token that a process only passed on does not become a parent, in Elixir or in Node.js", async () => {
  for (const to of [atom("second"), tuple(atom("js"), atom(shop.node.name))]) {
    for (const how of ["pass", "restore"]) {
      const [, seen] = await inSpan(() => shop.server("first").call(how, to));
      expect(seen).toBeNull();
    }
    const [, spawned] = await inSpan(() => shop.call("GenServer", "call", [to, atom("parent")]));
    expect(spawned).toBeNull();
  }
  expect((await inSpan(() => shop.call("Spans", "restore", [atom(shop.node.name)])))[1]).toBeNull();
});

it("servers and functions run in the span of their caller", async () => {
  exporter.reset();
  const [own, ...seen] = await shop.call("Spans", "own", [atom(shop.node.name)]);
  expect(seen).toEqual([own, own, []]);
  const [served] = exporter.getFinishedSpans();
  expect(`00-${served?.spanContext().traceId}-${served?.parentSpanContext?.spanId}-01`).toBe(own);
});

it("a function that Elixir calls joins its caller's span", async () => {
  const other = await nodes.node(
    "shop2@127.0.0.1",
    fileURLToPath(new URL("elixir/spans.exs", import.meta.url)),
  );
  const [own, seen] = await shop.call("Spans", "across", [atom(other.name)], { timeoutMs: 60_000 });

  expect(own).toMatch(/^00-/);
  expect(seen).toBe(own);
});

it("a caller gets its own trace token back, even if another call arrived meanwhile", async () => {
  const call = (label: number, ms: number) =>
    shop.call("Spans", "label_after", [atom(shop.node.name), label, ms]);
  expect(await Promise.all([call(1, 100), call(2, 50), call(3, 1)])).toEqual(
    [1, 2, 3].map((n) => ["label", n]),
  );
});
