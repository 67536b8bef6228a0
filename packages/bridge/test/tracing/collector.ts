// A strict OTLP/HTTP collector for tests. It accepts only the messages of trace.proto, common.proto and
// resource.proto, in protobuf's JSON encoding with OTLP's changes (ids in hex, enums as numbers).
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import { gunzipSync } from "node:zlib";

const text = (value) => typeof value === "string" && value.isWellFormed();
const matches = (pattern: RegExp) => (value) => typeof value === "string" && pattern.test(value);
const upTo = (max: number) => (value) => Number.isInteger(value) && value >= 0 && value <= max;
const traceId = matches(/^(?!0+$)[\da-f]{32}$/i);
const spanId = matches(/^(?!0+$)[\da-f]{16}$/i);
const time = matches(/^\d{19}$/);

/**
 * The schema of each message. A field name that ends in `!` is required. Fields that the bridge never sends
 * are left out, so that a misspelled field fails.
 */
const MESSAGES = {
  Request: { "resourceSpans!": ["ResourceSpans"] },
  ResourceSpans: { resource: "Resource", "scopeSpans!": ["ScopeSpans"] },
  Resource: { attributes: ["KeyValue"] },
  ScopeSpans: { scope: "Scope", "spans!": ["Span"] },
  Scope: { name: text, version: text },
  Span: {
    "traceId!": traceId,
    "spanId!": spanId,
    parentSpanId: spanId,
    "name!": text,
    kind: upTo(5),
    "startTimeUnixNano!": time,
    "endTimeUnixNano!": time,
    attributes: ["KeyValue"],
    links: ["Link"],
    status: "Status",
  },
  Link: { "traceId!": traceId, "spanId!": spanId },
  Status: { message: text, code: upTo(2) },
  KeyValue: { "key!": text, "value!": "AnyValue" },
  AnyValue: { stringValue: text, intValue: matches(/^-?\d{1,19}$/) },
};

function check(value, type, path: string): void {
  const wrong = (what: string): never => {
    throw new Error(`${path} ${what}: ${JSON.stringify(value)}`);
  };
  if (typeof type === "function") return void (type(value) || wrong("is wrong"));
  if (Array.isArray(type)) {
    if (!Array.isArray(value)) wrong("is no list");
    if (type[0] === "KeyValue" && new Set(value.map(({ key }) => key)).size < value.length)
      wrong("repeats a key");
    for (const one of value) check(one, type[0], type[0]);
    return;
  }
  const fields = MESSAGES[type];
  for (const key in fields) if (key.endsWith("!") && !(key.slice(0, -1) in value)) wrong(`lacks ${key}`);
  for (const key in value) check(value[key], fields[key] ?? fields[`${key}!`] ?? wrong(`has ${key}`), key);
  if (type === "AnyValue" && Object.keys(value).length !== 1) wrong("must have one value");
  if (type === "Span" && value.endTimeUnixNano < value.startTimeUnixNano) wrong("ends before its start");
}

const plain = (attributes = []) =>
  Object.fromEntries(attributes.map(({ key, value }) => [key, value.stringValue ?? Number(value.intValue)]));

/** @param keep selects what to store of each span. The span's attributes and resource are plain objects. */
export async function startCollector(keep = (span) => span) {
  const collector = {
    url: "",
    spans: [] as ReturnType<typeof JSON.parse>[],
    requests: [] as Pick<IncomingMessage, "url" | "headers">[],
    violations: [] as string[],
    /** Lets a test send its own response. It returns true if it has done so. */
    intercept: undefined as ((response: ServerResponse) => unknown) | undefined,
    async close() {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
      if (collector.violations.length > 0) throw new Error(collector.violations[0]);
    },
    [Symbol.asyncDispose]: () => collector.close(),
  };
  const server = createServer(async (request, response) => {
    const { url, method, headers } = request;
    const bytes = await buffer(request).catch(() => undefined);
    collector.requests.push({ url, headers });
    if (bytes === undefined || collector.intercept?.(response)) return;
    try {
      if (method !== "POST" || headers["content-type"] !== "application/json") throw new Error("no JSON");
      const body = JSON.parse(String(headers["content-encoding"] === "gzip" ? gunzipSync(bytes) : bytes));
      check(body, "Request", "the request");
      for (const { resource, scopeSpans } of body.resourceSpans)
        for (const span of scopeSpans.flatMap(({ spans }) => spans))
          collector.spans.push(
            keep({ ...span, attributes: plain(span.attributes), resource: plain(resource.attributes) }),
          );
      response.writeHead(200, { "content-type": "application/json" }).end("{}");
    } catch (error) {
      collector.violations.push(String(error));
      response.writeHead(400).end();
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  collector.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1/traces`;
  return collector;
}
