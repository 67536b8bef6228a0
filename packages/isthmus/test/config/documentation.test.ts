import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Cookie } from "@isthmus/dist-handshake";
import { Ajv } from "ajv";
import { afterAll, beforeAll, expect, it } from "vitest";
import { parse } from "yaml";
import { pagesIn, root } from "../../../../test/documentation/pages.ts";
import { type Certificates, makeCertificates } from "../../../../test/interop/certificates.ts";
import { describeConfig } from "../../src/cli/describe.ts";
import { parseConfig } from "../../src/config/config.ts";
import { jsonSchema } from "../../src/config/json-schema.ts";
import { wholeSchema } from "../../src/config/schema.ts";
import { keysAt } from "../../src/config/shapes.ts";
import { wholeSchema as formSchema, parseFormConfig } from "../../src/form/config.ts";

/** Completes a partial example with the clusters that it names. */
function clustersOf(text: string): string {
  const named = Array.from(
    text.matchAll(/\b(?:from: |to: |clusters: \[\w+, )([a-z]\w*)/g),
    ([, name]) => name!,
  );
  const far = /\bto: (\w+).*# .*another site/.exec(text)?.[1];
  const entries = [...new Set(["shop", "billing", ...named])].map((name) =>
    name === far
      ? `  ${name}: { site: south, joins: shop }\n`
      : `  ${name}: { node: ${name}_bridge@10.0.0.5, cookie: cookie-of-the-${name} }\n`,
  );
  const trunk = `trunk: { site: north, listen: { port: 4400 }, sites: { south: { secret: ${SECRET} } } }\n`;
  return `clusters:\n${entries.join("")}${far === undefined ? "" : trunk}`;
}
const SECRET = "0123456789abcdef0123";
const NODE = "node: { name: app@10.0.0.5, cookie: secret }\n";
const KEYS = { run: keysAt(wholeSchema, []), form: keysAt(formSchema, []) };

interface Example {
  readonly place: string;
  readonly kind: "run" | "form";
  readonly text: string;
}

/** The YAML in the pages that is a configuration, a part of one, or a topology. */
const examples = pagesIn("").flatMap((page) => {
  const found = readFileSync(join(root, page), "utf8").matchAll(/^( *)```yaml\n([\s\S]*?)^\1```/gm);
  return Array.from(found, ([, , text]) => text!).flatMap((text, i): Example[] => {
    const place = `${page} ${i + 1}`;
    const keys = Object.keys(parse(text, { logLevel: "silent" }) ?? {});
    if (keys.includes("strategy")) {
      const topology = text.replace(/^/gm, "    ");
      return [{ place, kind: "form", text: `${NODE}topologies:\n  x:\n${topology}` }];
    }
    if (keys.length > 0 && keys.every((key) => KEYS.run.includes(key)))
      return [{ place, kind: "run", text: keys.includes("clusters") ? text : clustersOf(text) + text }];
    if (keys.includes("topologies"))
      return [{ place, kind: "form", text: keys.includes("node") ? text : NODE + text }];
    return [];
  });
});

let certificates: Certificates;
beforeAll(() => {
  certificates = makeCertificates();
});
afterAll(() => certificates.remove());

/** The contents of the files that examples name. */
function content(path: string): string {
  if (path.endsWith("/database")) return "postgres://isthmus@db.example/isthmus\n";
  if (!/\.(pem|key|crt)$/.test(path)) return `${SECRET}\n`;
  const { ca, key, cert } = certificates.tls.accept;
  return String(/ca\.(pem|crt)$/.test(path) ? ca : path.endsWith(".key") ? key : cert);
}

/** A value for every environment variable that the examples use. Those for ports, hosts and OpenTelemetry have defaults. */
const env = Object.fromEntries(
  examples
    .flatMap(({ text }) => Array.from(text.matchAll(/\$\{(\w+)/g), ([, name]) => name!))
    .filter((name) => !/_PORT$|^HOST$|^OTEL_/.test(name))
    .map((name) => [name, name.endsWith("_NODE") ? "app@10.0.0.5" : SECRET]),
);

const reading = {
  file: "/etc/isthmus/isthmus.yaml",
  env,
  readCookieFile: (path: string) => Cookie.of(content(path).trim()),
  readFile: (path: string) => Buffer.from(content(path)),
};
const ajv = new Ajv({ strict: true, allErrors: true, strictTypes: false });
const isValid = {
  run: ajv.compile(jsonSchema(wholeSchema, "run")),
  form: ajv.compile(jsonSchema(formSchema, "form")),
};

it("the pages have examples of both kinds", () => {
  for (const kind of ["run", "form"])
    expect(examples.filter((example) => example.kind === kind).length).toBeGreaterThan(10);
});

it.each(examples)("the configuration is valid, also for editors: $place", async ({ kind, text }) => {
  if (kind === "run")
    expect(describeConfig(await parseConfig(text, reading))).not.toMatch(/undefined|\[object/);
  else expect(Object.keys((await parseFormConfig(text, reading)).topologies)).not.toEqual([]);
  isValid[kind](parse(text));
  expect(isValid[kind].errors ?? []).toEqual([]);
});

it("every example of a bridge passes check --strict", async () => {
  const found = [];
  for (const { place, text } of examples.filter(({ kind }) => kind === "run")) {
    const { warnings } = await parseConfig(text, reading);
    // The test's certificates are short-lived, and its secrets are all the same.
    const own = warnings.filter(
      ({ name }) => !["certificate_dates", "shared_cookie", "shared_secret"].includes(name!),
    );
    found.push(...own.map(({ key, message, name }) => `${place}: ${key} ${message} (${name})`));
  }
  expect(found).toEqual([]);
});

it.each(["two-clusters/isthmus.yaml", "trunk/north.yaml", "trunk/south.yaml", "groups/isthmus.yaml"])(
  "the example %s is valid",
  async (name) => {
    const config = await parseConfig(readFileSync(join(root, "examples", name), "utf8"), {
      file: "isthmus.yaml",
      env: {
        SHOP_COOKIE: "a",
        BILLING_COOKIE: "b",
        TRUNK_SECRET: "0123456789abcdef",
        SHOP_EPMD_PORT: "4501",
        BILLING_EPMD_PORT: "4502",
      },
    });
    expect(Object.keys(config.clusters).sort()).toEqual(["billing", "shop"]);
  },
);
