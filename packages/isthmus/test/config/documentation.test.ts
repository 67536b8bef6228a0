// test/documentation runs `isthmus check` on the same examples. Here they are read with their secrets, and by
// the schema for editors.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Cookie } from "@isthmus/dist-handshake";
import { Ajv } from "ajv";
import { afterAll, beforeAll, expect, it } from "vitest";
import { parse } from "yaml";
import { type Certificates, makeCertificates } from "../../../../test/support/beam-certificates.ts";
import { env, examples, SECRET } from "../../../../test/support/configurations.ts";
import { root } from "../../../../test/support/pages.ts";
import { describeConfig } from "../../src/cli/describe.ts";
import { parseConfig } from "../../src/config/config.ts";
import { jsonSchema } from "../../src/config/json-schema.ts";
import { wholeSchema } from "../../src/config/schema.ts";
import { wholeSchema as formSchema, parseFormConfig } from "../../src/form/config.ts";

let certificates: Certificates;
beforeAll(() => {
  certificates = makeCertificates();
});
afterAll(() => certificates.remove());

/** The contents of the files that examples name. */
function content(path: string): string {
  if (path.endsWith("/database")) return "postgres://isthmus@db.example/isthmus\n";
  if (!/\.(pem|key|crt)$/.test(path)) return `${SECRET}${path.replace(/\W/g, "")}\n`;
  const { ca, key, cert } = certificates.tls.accept;
  return String(/ca\.(pem|crt)$/.test(path) ? ca : path.endsWith(".key") ? key : cert);
}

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

it.each(examples)("the configuration is valid, also for editors: $place", async ({ kind, text }) => {
  if (kind === "run")
    expect(describeConfig(await parseConfig(text, reading))).not.toMatch(/undefined|\[object/);
  else expect(Object.keys((await parseFormConfig(text, reading)).topologies)).not.toEqual([]);
  isValid[kind](parse(text));
  expect(isValid[kind].errors ?? []).toEqual([]);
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
