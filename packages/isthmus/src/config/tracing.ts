// The `tracing` section. Settings that it leaves out come from the OpenTelemetry environment variables.
//
// A mistake in the file is an error. An invalid environment variable is ignored with a warning, as the
// OpenTelemetry specification requires, because such variables are often shared by many programs.

import querystring from "node:querystring";
import type { OtlpOptions, TracingOptions } from "@isthmus/bridge";
import { collectorProblem, headerProblem } from "@isthmus/bridge/internal";
import { about, textOf } from "@isthmus/strategies/internal";
import * as v from "valibot";
import { version } from "../version.ts";
import { decodePem, readNamedFile } from "./named-file.ts";
import type { ConfigReader, Sources } from "./reader.ts";
import { map, mapOf, secret, withoutUndefined } from "./schema-types.ts";

const SAMPLE = "must be a percentage from 0% to 100%, or a number from 0 to 1.";
const TRACES_PATH = "/v1/traces";
const GRPC_PORT = "4317";
/** The longest delay that a timer supports. It is used when the timeout is 0, which means "no limit". */
const MAX_TIMEOUT_MS = 2 ** 31 - 1;

/** Reads `1%`, `0.5 %` or `0.01`. Anything else gives NaN. */
function ratioOf(written: string | number): number {
  const [, number, percent] = /^\s*([\d.]+(?:e-\d+)?)\s*(%?)\s*$/.exec(String(written)) ?? [];
  const ratio = Number(number) / (percent ? 100 : 1);
  return ratio <= 1 ? ratio : Number.NaN;
}

/** The schema of the `tracing` section. */
export const tracingSchema = map({
  otlp: about(
    "The URL of a collector for OTLP over HTTP, such as `http://collector:4318`, to which `/v1/traces` is appended. Default: `OTEL_EXPORTER_OTLP_ENDPOINT`, or no export.",
    v.optional(textOf("the URL of a collector")),
  ),
  sample: about(
    "The share of calls that become spans, written as `1%` or `0.01`. Default: the ratio of `OTEL_TRACES_SAMPLER`, or `1%`.",
    v.optional(
      v.pipe(
        v.union([v.number(), v.string()], SAMPLE),
        v.transform(ratioOf),
        v.check((ratio) => ratio >= 0, SAMPLE),
      ),
    ),
  ),
  headers: about(
    "HTTP headers for the collector, such as an API key. Each value is a string or `{ file: PATH }`. They are added to `OTEL_EXPORTER_OTLP_HEADERS`.",
    v.optional(mapOf(secret, "must be a map of names to values.")),
  ),
  service_name: about(
    "The `service.name` of the spans. Default: `OTEL_SERVICE_NAME`, or `isthmus`.",
    v.optional(textOf("a name")),
  ),
});

type Given = v.InferOutput<typeof tracingSchema>;

/** Combines the `tracing` key with the environment variables. */
export function readTracing(
  reader: ConfigReader,
  given: Given,
  env: Sources["env"],
): TracingOptions | undefined {
  const variables = new Variables(reader, env);
  if (variables.choice("OTEL_SDK_DISABLED", ["true", "false"]) === "true") {
    reader.warn(["tracing"], "is turned off by OTEL_SDK_DISABLED.", "no_effect");
    return undefined;
  }
  return {
    sample: given.sample ?? readSampler(variables),
    otlp: readCollector(reader, given, variables),
  };
}

/**
 * Reads the sampling ratio from `OTEL_TRACES_SAMPLER`. The bridge always follows the caller's sampling
 * decision, so a sampler's `parentbased_` prefix makes no difference.
 */
function readSampler(variables: Variables): number | undefined {
  const sampler = variables.word("OTEL_TRACES_SAMPLER")?.replace(/^parentbased_/, "");
  if (sampler === undefined) return undefined;
  if (sampler === "always_on" || sampler === "always_off") return Number(sampler === "always_on");
  if (sampler !== "traceidratio")
    return variables.ignore("OTEL_TRACES_SAMPLER", "must be always_on, always_off or traceidratio.");
  const ratio = ratioOf(variables.get("OTEL_TRACES_SAMPLER_ARG") ?? 1);
  if (ratio >= 0) return ratio;
  variables.ignore(
    "OTEL_TRACES_SAMPLER_ARG",
    "must be a number from 0 to 1. The default of 1 is used instead, which samples every call.",
  );
  return 1;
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
      "seems to point to a collector's gRPC port. The bridge sends OTLP over HTTP, for which the usual port is 4318.",
      "grpc_port",
    );
  const tls = url.protocol === "https:" ? readTls(reader, variables) : {};
  if (tls === undefined) return undefined;
  const serviceName = given.service_name ?? variables.get("OTEL_SERVICE_NAME");
  return {
    url: url.href,
    headers: readHeaders(reader, given, variables),
    resource: {
      "service.version": version(),
      ...Object.fromEntries(variables.pairs("OTEL_RESOURCE_ATTRIBUTES")),
      ...withoutUndefined({ "service.name": serviceName }),
    },
    gzip: variables.choice(compression, ["gzip", "none"]) === "gzip",
    timeoutMs: readTimeout(variables, timeout),
    tls,
  };
}

const TLS_FILES = [
  ["ca", "CERTIFICATE", "authorities"],
  ["cert", "CLIENT_CERTIFICATE", "certificate"],
  ["key", "CLIENT_KEY", "private key"],
] as const;

/**
 * The variables may be meant for another program, so a file that we cannot use does not stop the bridge.
 * @returns undefined in that case, because spans must not be sent with other TLS settings than the user's
 */
function readTls(reader: ConfigReader, variables: Variables): OtlpOptions["tls"] {
  const tls: { ca?: Buffer; cert?: Buffer; key?: Buffer } = {};
  for (const [option, setting, what] of TLS_FILES) {
    const variable = variables.ofExporter(setting);
    const file = variables.get(variable);
    if (file === undefined || reader.withoutSecrets) continue;

    const path = reader.path(file);
    reader.dependsOn(path);
    const content = reader.attempt(
      () => readNamedFile(path, { checkPermissions: false }),
      () => undefined,
    );
    const pem =
      content === undefined
        ? { problem: "cannot be read" }
        : decodePem(content, what === "private key" ? what : "certificate");
    if (typeof pem !== "string")
      return variables.ignore(variable, `names a file that ${pem.problem}. No spans are exported.`);
    tls[option] = reader.pem(file, ["tracing"], what)!;
  }
  return tls;
}

function readTimeout(variables: Variables, name: string): number | undefined {
  const ms = variables.get(name);
  if (ms === undefined) return undefined;
  if (!/^\d+$/.test(ms)) return variables.ignore(name, "must be a whole number of milliseconds.");
  return Math.min(Number(ms) || MAX_TIMEOUT_MS, MAX_TIMEOUT_MS);
}

/**
 * Whether `OTEL_TRACES_EXPORTER` turns exporting off. The variable is a list of exporters, and the bridge
 * supports only `otlp`.
 */
function isExportOff(variables: Variables): boolean {
  const exporters = variables.word("OTEL_TRACES_EXPORTER")?.split(/\s*,\s*/) ?? ["otlp"];
  if (exporters.includes("otlp")) return false;
  if (exporters.includes("none")) return true;
  variables.ignore("OTEL_TRACES_EXPORTER", "must be otlp or none.");
  return false;
}

/**
 * Returns the collector's URL, with `/v1/traces` appended if it is missing. A URL from
 * `OTEL_EXPORTER_OTLP_TRACES_ENDPOINT` is returned unchanged.
 */
function readUrl(reader: ConfigReader, { otlp }: Given, variables: Variables): URL | undefined {
  const name = variables.ofExporter("ENDPOINT");
  const written = otlp ?? (isExportOff(variables) ? undefined : variables.get(name));
  if (written === undefined) return undefined;
  const problem = collectorProblem(written);
  if (problem !== undefined) {
    if (otlp === undefined) variables.ignore(name, `${problem} No spans are exported.`);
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
  const pairs = variables.pairs(variable);
  const invalid = pairs.map(([name, value]) => headerProblem(name, value)).find((one) => one !== undefined);
  if (invalid !== undefined) variables.ignore(variable, `has an entry that ${invalid}`);
  else for (const [name, value] of pairs) all.set(name.toLowerCase(), value);
  for (const [name, one] of Object.entries(headers)) {
    const path = ["tracing", "headers", name];
    const value = reader.secret(one, path)!;
    const problem = headerProblem(name, value);
    if (problem !== undefined) reader.add(path, problem);
    all.set(name.toLowerCase(), value);
  }
  return Object.fromEntries(all);
}

/**
 * Reads the OpenTelemetry variables. An empty variable counts as unset. Messages never show a value, because
 * it may be a secret.
 */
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

  choice(name: string, words: readonly string[]): string | undefined {
    const word = this.word(name);
    if (word === undefined || words.includes(word)) return word;
    return this.ignore(name, `must be ${words.join(" or ")}.`);
  }

  /**
   * Returns the name of the environment variable for an exporter setting. `OTEL_EXPORTER_OTLP_TRACES_*` takes
   * precedence over `OTEL_EXPORTER_OTLP_*`.
   */
  ofExporter(setting: string): string {
    const own = `OTEL_EXPORTER_OTLP_TRACES_${setting}`;
    return this.get(own) === undefined ? `OTEL_EXPORTER_OTLP_${setting}` : own;
  }

  /** Parses a variable of the form `name=value,name=value`, with percent-encoding. */
  pairs(name: string): (readonly [string, string])[] {
    const entries = (this.get(name) ?? "").split(",").filter((entry) => entry.trim() !== "");
    const pairs = entries.map((entry) => /^([^=]+)=(.*)$/s.exec(entry)?.slice(1));
    if (pairs.includes(undefined)) return this.ignore(name, "must be name=value,name=value.") ?? [];
    return pairs.map((pair) => pair!.map((part) => querystring.unescape(part.trim())) as [string, string]);
  }

  ignore(name: string, problem: string): undefined {
    this.#reader.warn(
      ["tracing"],
      `ignores the environment variable ${name}, which ${problem}`,
      "ignored_variable",
    );
    return undefined;
  }
}
