import { validateHeaderName, validateHeaderValue } from "node:http";
import type { SecureContextOptions } from "node:tls";
import { urlToHttpOptions } from "node:url";
import type { OptionPath } from "@isthmus/wire";

/** Which calls are recorded as spans, and where the spans are sent. */
export interface TracingOptions {
  /**
   * The fraction of calls to sample, from 0 to 1. If the caller sent a trace context, its sampled flag
   * decides instead.
   * @default 0.01
   */
  readonly sample?: number | undefined;
  /** Where spans are exported. @default none, so the slowest calls appear only in the bridge's status */
  readonly otlp?: OtlpOptions | undefined;
}

/** A collector that accepts OTLP as JSON over HTTP. */
export interface OtlpOptions {
  /** The full URL, such as `http://collector:4318/v1/traces`. */
  readonly url: string;
  /** Headers for each request, such as an API key. They are never logged. @default none */
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** Resource attributes, which apply to all spans. @default `service.name` is `isthmus` */
  readonly resource?: Readonly<Record<string, string>> | undefined;
  /** @default false */
  readonly gzip?: boolean | undefined;
  /** How long one request may take. @default 10000 */
  readonly timeoutMs?: number | undefined;
  /**
   * Certificates for an `https` URL.
   * @default the system's certificate authorities, and no client certificate
   */
  readonly tls?: Pick<SecureContextOptions, "ca" | "cert" | "key"> | undefined;
}

/** The default of {@link TracingOptions.sample}. */
export const DEFAULT_SAMPLE = 0.01;

/**
 * Reports invalid tracing options. The messages never quote the URL or a header's value, which may be
 * secrets.
 */
export function checkTracing(
  { sample = DEFAULT_SAMPLE, otlp }: TracingOptions,
  report: (path: OptionPath, message: string) => void,
): void {
  if (!(sample >= 0 && sample <= 1)) report(["tracing", "sample"], "must be a number from 0 to 1.");
  if (otlp === undefined) return;
  const { url, headers = {}, timeoutMs = 1 } = otlp;
  const problem = collectorProblem(url);
  if (problem !== undefined) report(["tracing", "otlp", "url"], problem);
  if (!(timeoutMs > 0 && timeoutMs < 2 ** 31))
    report(["tracing", "otlp", "timeoutMs"], "must be a positive number of milliseconds.");
  for (const [name, value] of Object.entries(headers)) {
    const wrong = headerProblem(name, value);
    if (wrong !== undefined) report(["tracing", "otlp", "headers", name], wrong);
  }
}

/** Checks a collector's URL. Returns the error message, or undefined if the URL is valid. */
export function collectorProblem(url: string): string | undefined {
  try {
    // Parse the URL the way an HTTP request does, so that a badly encoded password throws here.
    if (/^https?:$/.test(urlToHttpOptions(new URL(url)).protocol!)) return undefined;
  } catch {
    if (/^https?:.*@/.test(url))
      return "is not a valid URL. If its password contains %, #, / or ?, write them as %25, %23, %2F and %3F.";
  }
  return "must be a URL that starts with http:// or https://, such as http://collector:4318.";
}

/** Checks that a header can be sent. Returns the error message, or undefined if the header is valid. */
export function headerProblem(name: string, value: string): string | undefined {
  try {
    validateHeaderName(name);
    validateHeaderValue(name, value);
    return undefined;
  } catch {
    return "is not a valid HTTP header. Use a name without spaces, and one line of ASCII as the value.";
  }
}
