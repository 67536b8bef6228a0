import { validateHeaderName, validateHeaderValue } from "node:http";
import type { SecureContextOptions } from "node:tls";
import { urlToHttpOptions } from "node:url";
import type { OptionPath } from "@isthmus/wire";

/** Which calls become spans, and where these go. */
export interface TracingOptions {
  /** The part of the calls that is sampled, from 0 to 1. A call with a label follows the flag of its label. @default 0.01 */
  readonly sample?: number;
  /** @default none: only the status has the slowest calls */
  readonly otlp?: OtlpOptions;
}

/** A collector that takes OTLP over HTTP, as JSON. */
export interface OtlpOptions {
  /** The whole address, such as `http://collector:4318/v1/traces`. */
  readonly url: string;
  /** Headers of each request, such as a key. They are never logged. @default none */
  readonly headers?: Readonly<Record<string, string>>;
  /** Attributes of all spans. @default `service.name` is `isthmus` */
  readonly resource?: Readonly<Record<string, string>>;
  /** @default false */
  readonly gzip?: boolean;
  /** How long one request may take. @default 10000 */
  readonly timeoutMs?: number;
  /** For `https`. @default the authorities of Node.js, and no certificate of our own */
  readonly tls?: Pick<SecureContextOptions, "ca" | "cert" | "key">;
}

/** The default of {@link TracingOptions.sample}. */
export const DEFAULT_SAMPLE = 0.01;

/** Reports what is wrong. No message has an address or the value of a header: they may be secrets. */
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

/** Why this is not the address of a collector: the rest of a sentence. */
export function collectorProblem(url: string): string | undefined {
  try {
    // as a request does, which decodes the password
    if (/^https?:$/.test(urlToHttpOptions(new URL(url)).protocol!)) return undefined;
  } catch {
    if (/^https?:.*@/.test(url)) return "is not an address. In a password write % # / ? as %25 %23 %2F %3F.";
  }
  return "must be an address with http:// or https://, such as http://collector:4318.";
}

/** Why this header cannot be sent: the rest of a sentence. */
export function headerProblem(name: string, value: string): string | undefined {
  try {
    validateHeaderName(name);
    validateHeaderValue(name, value);
    return undefined;
  } catch {
    return "is not a header of HTTP: write a name without blanks, and one line of ASCII as its value.";
  }
}
