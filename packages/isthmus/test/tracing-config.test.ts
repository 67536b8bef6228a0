import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { rootCertificates } from "node:tls";
import { fileURLToPath } from "node:url";
import { expect, it, onTestFinished } from "vitest";
import { describeConfig } from "../src/cli/describe.ts";
import { parseConfig } from "../src/config/config.ts";

const CLUSTERS = `clusters:
  shop: { node: a@127.0.0.1, cookie: "\${SHOP}" }
  billing: { node: b@127.0.0.1, cookie: "\${BILLING}" }
`;
const COOKIES = { SHOP: "the_cookie_of_the_shop", BILLING: "the_cookie_of_billing" };

const parse = (text: string, env = {}, more = {}) =>
  parseConfig(CLUSTERS + text, { file: "/etc/isthmus.yaml", env: { ...COOKIES, ...env }, ...more });
const tracing = async (text: string, env = {}, more = {}) =>
  (await parse(`tracing: ${text}`, env, more)).tracing!;

it("reads the example of the manual", async () => {
  const page = readFileSync(new URL("../../../docs/guides/tracing.md", import.meta.url), "utf8");
  const config = await parse(/```yaml\n(.*?)```/s.exec(page)![1]!, { COLLECTOR_KEY: "hush" });
  expect(config.tracing).toMatchObject({
    sample: 0.01,
    otlp: { url: "http://collector:4318/v1/traces", headers: { authorization: "Bearer hush" } },
  });
  expect(describeConfig(config)).toMatch(/traces +1 % of the calls, to http:\/\/collector:4318$/m);
});

it.each([
  ["1%", 0.01],
  ["0.5 %", 0.005],
  ["100%", 1],
  ["0", 0],
  ["0.25", 0.25],
  ['"0.25"', 0.25],
  ["1e-7", 1e-7],
])("reads the sample %s", async (written, sample) =>
  expect(await tracing(`{ sample: ${written} }`)).toEqual({ sample }),
);

it("takes missing settings from OpenTelemetry's environment variables", async () => {
  const env = {
    OTEL_EXPORTER_OTLP_ENDPOINT: "https://collector/otlp/",
    OTEL_EXPORTER_OTLP_HEADERS: "Authorization=Basic%20YQ==, team = a,",
    OTEL_EXPORTER_OTLP_TRACES_HEADERS: "",
    OTEL_EXPORTER_OTLP_COMPRESSION: "gzip",
    OTEL_EXPORTER_OTLP_TRACES_TIMEOUT: "500",
    OTEL_RESOURCE_ATTRIBUTES: "service.name=other,zone=a%2Cb",
    OTEL_SERVICE_NAME: "edge",
    OTEL_TRACES_SAMPLER: "parentbased_traceidratio",
    OTEL_TRACES_SAMPLER_ARG: "0.5",
  };
  expect((await parse("", env)).tracing).toBeUndefined();
  expect(await tracing("{}", env)).toMatchObject({
    sample: 0.5,
    otlp: {
      url: "https://collector/otlp/v1/traces",
      gzip: true,
      timeoutMs: 500,
      headers: { authorization: "Basic YQ==", team: "a" },
      resource: { "service.name": "edge", zone: "a,b" },
    },
  });
  const own =
    '{ otlp: "http://own/v1/traces", sample: 2%, service_name: own, headers: { Team: { file: key } } }';
  expect(await tracing(own, env, { readFile: () => Buffer.from("b\r\n") })).toMatchObject({
    sample: 0.02,
    otlp: { url: "http://own/v1/traces", headers: { team: "b" }, resource: { "service.name": "own" } },
  });
  const whole = { ...env, OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: "http://other/spans" };
  expect((await tracing("{}", whole)).otlp!.url).toBe("http://other/spans");
  expect((await tracing("{}", { ...env, OTEL_TRACES_EXPORTER: "none" })).otlp).toBeUndefined();
  expect(await tracing("{}", { ...env, OTEL_SDK_DISABLED: "TRUE" })).toBeUndefined();
});

it.each([
  ["{ sample: 5 }", {}, "tracing.sample must be a percentage"],
  ["{ sample: -1% }", {}, "tracing.sample must be a percentage"],
  ['{ otlp: "user:hush@collector:4318" }', {}, "tracing.otlp must be a URL that starts with http://"],
  ['{ otlp: "http://user:100%hush@c" }', {}, "write them as %25, %23, %2F and %3F"],
  ['{ otlp: "http://user:hush#1@c" }', {}, "write them as %25, %23, %2F and %3F"],
  ['{ otlp: "http://c", headers: { key: "hush\\n" } }', {}, "tracing.headers.key is not a valid HTTP header"],
  ['{ otlp: "http://c?hush", headers: "key=hush" }', {}, "tracing.headers must be a map"],
])("refuses %s with %o, and shows no secret", async (text, env, message) => {
  const error = await tracing(text, env).catch((thrown) => thrown);
  expect(error).toMatchObject({ code: "CONFIG_INVALID", message: expect.stringContaining(message) });
  expect(error.message).not.toContain("hush");
});

it.each([
  ["OTEL_TRACES_SAMPLER", "xray"],
  ["OTEL_SDK_DISABLED", "1"],
  ["OTEL_TRACES_EXPORTER", "zipkin"],
  ["OTEL_EXPORTER_OTLP_TIMEOUT", "10s"],
  ["OTEL_EXPORTER_OTLP_TIMEOUT", "-1"],
  ["OTEL_EXPORTER_OTLP_COMPRESSION", "zstd"],
  ["OTEL_EXPORTER_OTLP_HEADERS", "hush"],
  ["OTEL_EXPORTER_OTLP_HEADERS", "a=b,key=hush%0A"],
  ["OTEL_RESOURCE_ATTRIBUTES", "team=a,hush"],
])("warns about %s=%s and behaves as if it were not set", async (name, value) => {
  const env = { OTEL_EXPORTER_OTLP_ENDPOINT: "http://c" };
  const config = await parse("tracing: {}", { ...env, [name]: value });
  expect(config.tracing).toEqual(await tracing("{}", env));
  const warnings = config.warnings.map(({ message }) => message).join();
  expect(warnings).toContain(`ignores the environment variable ${name}`);
  expect(warnings).not.toContain("hush");
});

it.each([
  ["OTEL_EXPORTER_OTLP_CERTIFICATE", "/no/such.pem"],
  ["OTEL_EXPORTER_OTLP_TRACES_CLIENT_CERTIFICATE", fileURLToPath(import.meta.url)],
  ["OTEL_EXPORTER_OTLP_CLIENT_KEY", "hush"],
])("exports nothing, and warns, if the file in %s is unusable", async (variable, file) => {
  const { tracing, warnings } = await parse('tracing: { otlp: "https://c" }', { [variable]: file });
  expect(tracing).toEqual({});
  const said = warnings.map(({ message }) => message).join();
  expect(said).toContain(`${variable}, which names a file that`);
  expect(said).not.toContain("hush");
});

it("takes a variable's certificate with a byte order mark, and only warns about one in Latin-1", async () => {
  const folder = mkdtempSync(join(tmpdir(), "isthmus-tracing-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const env = { OTEL_EXPORTER_OTLP_CERTIFICATE: join(folder, "ca.pem") };

  writeFileSync(env.OTEL_EXPORTER_OTLP_CERTIFICATE, `\uFEFF${rootCertificates[0]}`);
  expect(await tracing('{ otlp: "https://c" }', env)).toHaveProperty("otlp");
  writeFileSync(env.OTEL_EXPORTER_OTLP_CERTIFICATE, `# caf\u00E9\n${rootCertificates[0]}`, "latin1");
  expect(await tracing('{ otlp: "https://c" }', env)).toEqual({});
});

it("starts with variables that are meant for other programs", async () => {
  expect(await tracing("{}", { OTEL_EXPORTER_OTLP_ENDPOINT: "collector:4317" })).toEqual({});
  const env = { OTEL_EXPORTER_OTLP_TIMEOUT: "0", OTEL_EXPORTER_OTLP_CERTIFICATE: "/no/such.pem" };
  expect((await tracing('{ otlp: "http://c" }', env)).otlp!.timeoutMs).toBe(2 ** 31 - 1);
});

it("warns about the gRPC port, and checks a file without a header's secret", async () => {
  const text = `tracing: { otlp: "http://c:4317", headers: { key: "\${KEY}" } }`;
  const { warnings } = await parse(text, {}, { withoutSecrets: true });
  expect(warnings.map(({ message }) => message).join()).toContain("the usual port is 4318");
});
