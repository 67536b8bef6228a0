import querystring from "node:querystring";
import type { OtlpOptions, TracingOptions } from "@isthmus/bridge";
import { collectorProblem, headerProblem } from "@isthmus/bridge/internal";
import * as v from "valibot";
import { version } from "../version.ts";
import type { ConfigReader, Sources } from "./reader.ts";
import { about, map, mapOf, secret, text, withoutUndefined } from "./schema-types.ts";

const SAMPLE = "must be a percentage from 0% to 100%, or a number from 0 to 1.";
const TRACES_PATH = "/v1/traces";
const GRPC_PORT = "4317";

/** `1%`, `0.5 %` or `0.01`; not a number for any other text. */
function ratioOf(written: string | number): number {
  const [, number, percent] = /^\s*([\d.]+(?:e-\d+)?)\s*(%?)\s*$/.exec(String(written)) ?? [];
  const ratio = Number(number) / (percent ? 100 : 1);
  return ratio <= 1 ? ratio : Number.NaN;
}

/** The key `tracing`. */
export const tracingSchema = map({
  otlp: about(
    "The address of a collector that takes OTLP over HTTP, such as `http://collector:4318`; `/v1/traces` is added. Default: `OTEL_EXPORTER_OTLP_ENDPOINT`, or no export.",
    v.optional(text("the address of a collector")),
  ),
  sample: about(
    "The part of the calls that become spans: `1%` or `0.01`. Default: that of `OTEL_TRACES_SAMPLER`, or `1%`.",
    v.optional(
      v.pipe(
        v.union([v.number(), v.string()], SAMPLE),
        v.transform(ratioOf),
        v.check((ratio) => ratio >= 0, SAMPLE),
      ),
    ),
  ),
  headers: about(
    "Headers for the collector, such as a key: each a text, or `{ file: PATH }`. They are added to those of `OTEL_EXPORTER_OTLP_HEADERS`.",
    v.optional(mapOf(secret, "must be a map of names to values.")),
  ),
  service_name: about(
    "The `service.name` of the spans. Default: `OTEL_SERVICE_NAME`, or `isthmus`.",
    v.optional(text("a name")),
  ),
});

type Given = v.InferOutput<typeof tracingSchema>;

/** The options of tracing: what the file says, and for the rest the variables of OpenTelemetry. */
export function readTracing(
  reader: ConfigReader,
  given: Given,
  env: Sources["env"],
): TracingOptions | undefined {
  const variables = new Variables(reader, env);
  if (variables.word("OTEL_SDK_DISABLED") === "true") {
    reader.warn(["tracing"], "is turned off by OTEL_SDK_DISABLED.");
    return undefined;
  }
  return withoutUndefined({
    sample: given.sample ?? readSampler(variables),
    otlp: readCollector(reader, given, variables),
  });
}

/** The flag of a label always counts, so each sampler is its `parentbased_` form. */
function readSampler(variables: Variables): number | undefined {
  const sampler = variables.word("OTEL_TRACES_SAMPLER")?.replace(/^parentbased_/, "");
  if (sampler === undefined) return undefined;
  if (sampler === "always_on" || sampler === "always_off") return Number(sampler === "always_on");
  if (sampler !== "traceidratio")
    return variables.wrong("OTEL_TRACES_SAMPLER", "must be always_on, always_off or traceidratio.");
  const ratio = ratioOf(variables.get("OTEL_TRACES_SAMPLER_ARG") ?? 1);
  return ratio >= 0 ? ratio : variables.wrong("OTEL_TRACES_SAMPLER_ARG", SAMPLE);
}

function readCollector(reader: ConfigReader, given: Given, variables: Variables): OtlpOptions | undefined {
  const url = readUrl(reader, given, variables);
  if (url === undefined) return undefined;
  const [protocol, compression, timeout] = ["PROTOCOL", "COMPRESSION", "TIMEOUT"].map((one) =>
    variables.ofExporter(one),
  ) as [string, string, string];
  if (url.port === GRPC_PORT || (given.otlp === undefined && variables.word(protocol) === "grpc"))
    reader.warn(
      ["tracing"],
      "seems to name a collector for gRPC. The bridge sends OTLP over HTTP: its usual port is 4318.",
    );
  const coding = variables.word(compression) ?? "none";
  if (coding !== "gzip" && coding !== "none") variables.wrong(compression, "must be gzip or none.");
  const ms = variables.get(timeout);
  if (ms !== undefined && !/^[1-9]\d{0,8}$/.test(ms))
    variables.wrong(timeout, "must be a number of milliseconds.");
  const pem = (name: string, what: "authorities" | "certificate" | "private key") =>
    reader.pem(variables.get(variables.ofExporter(name)), ["tracing"], what);
  const serviceName = given.service_name ?? variables.get("OTEL_SERVICE_NAME");
  return withoutUndefined({
    url: url.href,
    headers: readHeaders(reader, given, variables),
    resource: {
      "service.version": version(),
      ...Object.fromEntries(variables.pairs("OTEL_RESOURCE_ATTRIBUTES")),
      ...withoutUndefined({ "service.name": serviceName }),
    },
    gzip: coding === "gzip",
    timeoutMs: ms === undefined ? undefined : Number(ms),
    tls: withoutUndefined({
      ca: pem("CERTIFICATE", "authorities"),
      cert: pem("CLIENT_CERTIFICATE", "certificate"),
      key: pem("CLIENT_KEY", "private key"),
    }),
  });
}

/** Only the variable for traces is the whole address. */
function readUrl(reader: ConfigReader, { otlp }: Given, variables: Variables): URL | undefined {
  const name = variables.ofExporter("ENDPOINT");
  const written =
    otlp ?? (variables.word("OTEL_TRACES_EXPORTER") === "none" ? undefined : variables.get(name));
  if (written === undefined) return undefined;
  const problem = collectorProblem(written);
  if (problem !== undefined) {
    if (otlp === undefined) variables.wrong(name, problem);
    else reader.add(["tracing", "otlp"], problem);
    return undefined;
  }
  const url = new URL(written);
  const path = url.pathname.replace(/\/$/, "");
  if (otlp !== undefined || !name.includes("TRACES"))
    url.pathname = path.endsWith(TRACES_PATH) ? path : path + TRACES_PATH;
  return url;
}

function readHeaders(
  reader: ConfigReader,
  { headers = {} }: Given,
  variables: Variables,
): Record<string, string> {
  const all = new Map<string, string>();
  const variable = variables.ofExporter("HEADERS");
  for (const [name, value] of variables.pairs(variable)) {
    const problem = headerProblem(name, value);
    if (problem !== undefined) variables.wrong(variable, `has an entry that ${problem}`);
    all.set(name.toLowerCase(), value);
  }
  for (const [name, one] of Object.entries(headers)) {
    const path = ["tracing", "headers", name];
    const value = reader.secret(one, path)!;
    const problem = headerProblem(name, value);
    if (problem !== undefined) reader.add(path, problem);
    all.set(name.toLowerCase(), value);
  }
  return Object.fromEntries(all);
}

/** The variables of OpenTelemetry. An empty one is not set. No message has a value: it may be a secret. */
class Variables {
  readonly #reader: ConfigReader;
  readonly #env: Sources["env"];

  constructor(reader: ConfigReader, env: Sources["env"]) {
    this.#reader = reader;
    this.#env = env;
  }

  get(name: string): string | undefined {
    return this.#env[name]?.trim() || undefined;
  }

  word(name: string): string | undefined {
    return this.get(name)?.toLowerCase();
  }

  /** The name of a setting of the exporter: that for traces, if it is set. */
  ofExporter(setting: string): string {
    const own = `OTEL_EXPORTER_OTLP_TRACES_${setting}`;
    return this.get(own) === undefined ? `OTEL_EXPORTER_OTLP_${setting}` : own;
  }

  /** `name=value,name=value`, with percent-encoding. */
  pairs(name: string): (readonly [string, string])[] {
    const entries = (this.get(name) ?? "").split(",").filter((entry) => entry.trim() !== "");
    const pairs = entries.map((entry) => /^([^=]+)=(.*)$/s.exec(entry)?.slice(1));
    if (pairs.includes(undefined)) return this.wrong(name, "must be name=value,name=value.") ?? [];
    return pairs.map((pair) => pair!.map((part) => querystring.unescape(part.trim())) as [string, string]);
  }

  wrong(name: string, problem: string): undefined {
    this.#reader.add(["tracing"], `uses the variable ${name}, which ${problem}`, "key");
    return undefined;
  }
}
