// OTLP over HTTP with JSON: https://opentelemetry.io/docs/specs/otlp/

import http from "node:http";
import https from "node:https";
import { hostname } from "node:os";
import { promisify } from "node:util";
import { gzip } from "node:zlib";
import { type Clock, type Logger, pause, type Timer } from "@isthmus/wire";
import type { OtlpOptions } from "../plan/tracing-options.ts";
import type { Span } from "./span.ts";

/** What became of the spans, since the start of the bridge. */
export interface ExportStatus {
  /** Spans that the collector has taken. */
  readonly exported: number;
  /** Spans that found the queue full, that did not reach the collector, and that it refused. */
  readonly lost: Readonly<Record<"queue_full" | "unreachable" | "refused", number>>;
  /** Why the last request failed; undefined when it did not. */
  readonly problem: string | undefined;
}

const MAX_QUEUE = 8192;
const MAX_BATCH = 512;
/** How long a span waits for others. */
const BATCH_MS = 1000;
/** The pause after a failure is this to twice as long, or what the collector asks for. */
const RETRY_MS = 1000;
const MAX_RETRY_MS = 30_000;
const CLOSE_MS = 1000;
const MAX_ANSWER_LENGTH = 65_536;
/** The statuses after which the protocol allows another attempt. */
const RETRYABLE = [429, 502, 503, 504];
const KIND_SERVER = 2;
const STATUS_ERROR = 2;

/** The result of one request. */
interface Result {
  readonly lost: number;
  readonly problem?: string;
  /** Set when another attempt may succeed. */
  readonly retryMs?: number;
}

/** Sends spans in batches, one request at a time. It never makes a call wait: what does not fit into its queue is counted. */
export class OtlpExporter {
  readonly #logger: Logger;
  readonly #clock: Clock;
  /** As JSON: so a batch does not hold up the event loop. */
  readonly #queue: string[] = [];
  readonly #lost = { queue_full: 0, unreachable: 0, refused: 0 };
  /** Ends pauses, and a second later requests. */
  readonly #closing = new AbortController();
  readonly #closed = new AbortController();
  #options: OtlpOptions | undefined;
  #exported = 0;
  #problem: string | undefined;
  #timer: Timer | undefined;
  #sending: Promise<void> | undefined;

  constructor(logger: Logger, clock: Clock) {
    this.#logger = logger;
    this.#clock = clock;
  }

  /** Spans that wait go to the new collector. */
  configure(options: OtlpOptions | undefined): void {
    this.#options = options;
    if (options !== undefined) return;
    this.#lost.unreachable += this.#queue.splice(0).length;
    this.#problem = undefined;
  }

  status(): ExportStatus {
    return { exported: this.#exported, lost: { ...this.#lost }, problem: this.#problem };
  }

  add(span: Span): void {
    if (this.#options === undefined) return;
    if (this.#queue.length === MAX_QUEUE) this.#lost.queue_full++;
    else if (this.#queue.push(JSON.stringify(encode(span))) === MAX_BATCH) this.#flush();
    else this.#schedule();
  }

  async close(): Promise<void> {
    this.#closing.abort();
    const limit = this.#clock.after(CLOSE_MS, () => this.#closed.abort());
    this.#flush();
    await this.#sending;
    limit.cancel();
    this.#timer?.cancel();
  }

  #schedule(): void {
    this.#timer ??= this.#clock.after(BATCH_MS, () => this.#flush());
  }

  #flush(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#sending ??= this.#sendAll().finally(() => {
      this.#sending = undefined;
      if (this.#queue.length > 0) this.#schedule();
    });
  }

  async #sendAll(): Promise<void> {
    // after the signal that has filled the batch
    await undefined;
    for (let least = 1; this.#queue.length >= least; least = this.#closing.signal.aborted ? 1 : MAX_BATCH) {
      const batch = this.#queue.splice(0, MAX_BATCH);
      let result = await this.#send(batch);
      if (result.retryMs !== undefined) {
        await pause(this.#clock, result.retryMs, this.#closing.signal);
        result = await this.#send(batch);
      }
      this.#count(batch.length, result);
      if (result.retryMs !== undefined) await pause(this.#clock, result.retryMs, this.#closing.signal);
    }
  }

  #count(spans: number, { lost, problem, retryMs }: Result): void {
    this.#exported += spans - lost;
    this.#lost[retryMs === undefined ? "refused" : "unreachable"] += lost;
    if (this.#options === undefined || problem === this.#problem) return;
    // the rest of the address may have a secret
    const collector = new URL(this.#options.url).host;
    if (problem === undefined) this.#logger.info({ collector }, "spans exported again");
    else this.#logger.warn({ collector, reason: problem }, "spans lost");
    this.#problem = problem;
  }

  async #send(batch: readonly string[]): Promise<Result> {
    const options = this.#options;
    if (options === undefined) return { lost: batch.length, retryMs: 0 };
    const resource = attributes({ "service.name": "isthmus", "host.name": hostname(), ...options.resource });
    const spans = `"scopeSpans":[{"scope":{"name":"isthmus"},"spans":[${batch.join()}]}]`;
    const text = `{"resourceSpans":[{"resource":{"attributes":${JSON.stringify(resource)}},${spans}}]}`;
    try {
      const body = options.gzip === true ? await promisify(gzip)(text) : Buffer.from(text);
      return resultOf(await this.#post(options, body), batch.length);
    } catch (error) {
      const { code = "ETIMEDOUT" } = error as NodeJS.ErrnoException;
      const problem = `the collector cannot be reached: ${code}${hintAt(code)}`;
      return { lost: batch.length, problem, retryMs: someTime() };
    }
  }

  /** Follows no redirection, which would take the headers elsewhere. */
  async #post(options: OtlpOptions, body: Buffer): Promise<Answer> {
    const url = new URL(options.url);
    const encoding = options.gzip === true ? { "content-encoding": "gzip" } : {};
    const headers = {
      "user-agent": "isthmus",
      ...options.headers,
      "content-type": "application/json",
      ...encoding,
    };
    const { signal } = this.#closed;
    const request = (url.protocol === "https:" ? https : http).request(url, {
      ...{ method: "POST", headers, signal },
      ...options.tls,
    });
    let limit: Timer | undefined;
    try {
      return await new Promise<Answer>((resolve, reject) => {
        limit = this.#clock.after(options.timeoutMs ?? 10_000, () => request.destroy(new Error("timeout")));
        request.on("error", reject).on("response", (response) => {
          let text = "";
          response.setEncoding("utf8").on("data", (chunk: string) => {
            if (text.length < MAX_ANSWER_LENGTH) text += chunk;
          });
          response.on("error", reject).on("end", () => resolve({ response, text }));
        });
        request.end(body);
      });
    } finally {
      limit?.cancel();
    }
  }
}

interface Answer {
  readonly response: http.IncomingMessage;
  readonly text: string;
}

/** Bridges that lose a collector together must not come back together. */
function someTime(): number {
  return RETRY_MS * (1 + Math.random());
}

/** The usual mistakes behind error codes and statuses. */
const HINTS = [
  [/^40[13]$/, "Check tracing.headers"],
  [/^40[45]$/, "Check the port and the path of its address"],
  [/^415$/, "It must take JSON, not only protobuf"],
  [/^EPROTO$/, "It may not speak TLS: try http://"],
  [/SELF_SIGNED|^UNABLE_TO_/, "Name the file of its authority in OTEL_EXPORTER_OTLP_CERTIFICATE"],
  [/^HPE_/, "It does not speak HTTP/1.1: this may be its port for gRPC"],
] as const;

function hintAt(what: string | number): string {
  const hint = HINTS.find(([pattern]) => pattern.test(String(what)));
  return hint === undefined ? "" : `. ${hint[1]}`;
}

/** The collector's own words are left out: they may repeat a header. */
function resultOf({ response: { statusCode: status = 0, headers }, text }: Answer, spans: number): Result {
  if (status >= 200 && status < 300) {
    // the pages of a viewer, or of a login, are there at every path
    if (headers["content-type"]?.startsWith("text/html") && text.includes("<"))
      return { lost: spans, problem: `the collector answers with a web page${hintAt(404)}` };
    const rejected = Math.min(spans, Number(/"rejected_?spans"\s*:\s*"?(\d+)/i.exec(text)?.[1] ?? 0));
    return rejected === 0 ? { lost: 0 } : { lost: rejected, problem: "the collector rejects some spans" };
  }
  const failed = { lost: spans, problem: `the collector answers with status ${status}${hintAt(status)}` };
  if (!RETRYABLE.includes(status)) return failed;
  const after = headers["retry-after"] ?? "";
  const asked = /^\d+$/.test(after) ? Number(after) * 1000 : Date.parse(after) - Date.now();
  return { ...failed, retryMs: asked > 0 ? Math.min(asked, MAX_RETRY_MS) : someTime() };
}

function encode({ traceId, spanId, call, time, ms, cause, hasParent, outcome, answerBytes }: Span): object {
  const isError = outcome !== "ok";
  return {
    traceId,
    spanId,
    parentSpanId: hasParent ? cause!.spanId : undefined,
    name: `${call.operation} ${call.name}`,
    kind: KIND_SERVER,
    startTimeUnixNano: nanoseconds(time),
    endTimeUnixNano: nanoseconds(time + ms),
    attributes: attributes({
      "isthmus.from.cluster": call.from,
      "isthmus.from.node": call.fromNode,
      "isthmus.to.cluster": call.to,
      "isthmus.to.node": call.toNode,
      "isthmus.name": call.name,
      "isthmus.operation": call.operation,
      "isthmus.outcome": outcome,
      "isthmus.request.bytes": call.bytes,
      "isthmus.answer.bytes": answerBytes,
      "error.type": isError ? outcome : undefined,
    }),
    links: cause && !hasParent ? [{ traceId: cause.traceId, spanId: cause.spanId }] : undefined,
    status: isError ? { code: STATUS_ERROR, message: outcome } : undefined,
  };
}

/** Integers of 64 bits are text in the JSON of protobuf. */
function attributes(all: Readonly<Record<string, string | number | undefined>>): object[] {
  return Object.entries(all)
    .filter(([, value]) => value !== undefined)
    .map(([key, value]) => ({
      key,
      value: typeof value === "number" ? { intValue: String(value) } : { stringValue: value },
    }));
}

function nanoseconds(ms: number): string {
  return `${Math.round(ms * 1000)}000`;
}
