// The promise: a program is refused for whatever a file is refused for, and for nothing else.
import { checkOptions } from "@isthmus/bridge";
import { KEYS } from "@isthmus/bridge/internal";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { parseConfig } from "../../src/config/config.ts";

const between = { from: "shop", to: "billing" };
const cluster = (id) => ({ node: `in_${id}@10.0.0.1`, cookie: `a-long-cookie-of-${id}` });
const clusters = { shop: cluster("shop"), billing: cluster("billing") };
const route = { ...between, nodes: ["billing1@10.0.0.2"] };
const inShop = (keys) => ({ clusters: { ...clusters, shop: { ...clusters.shop, ...keys } } });
const pair = { clusters: ["shop", "billing"], trust: "full", acceptWarnings: ["full_trust"] };
const rule = { from: ["shop"], to: ["billing"], names: ["orders"] };

/** Each table, with valid options in which its keys can be replaced. */
const PLACES = [
  [KEYS.ROUTE, (keys) => ({ routes: [{ ...route, name: "orders", ...keys }] })],
  [KEYS.ROUTE, (keys) => ({ routes: [{ ...route, function: "orders:find/1", ...keys }] })],
  [KEYS.MIRROR, (keys) => ({ mirrors: [{ ...between, ...keys }] })],
  [KEYS.GROUP, (keys) => ({ groups: [{ ...between, groups: ["rooms"], ...keys }] })],
  [KEYS.RULE, (keys) => ({ policy: [{ action: "deny", ...rule, ...keys }] })],
  [KEYS.RULE, (keys) => ({ policy: [{ action: "allow", ...rule, ...keys }] })],
  [KEYS.PAIR, (keys) => ({ pairs: [{ ...pair, ...keys }] })],
  [KEYS.SETTINGS, (keys) => keys],
  [KEYS.UNTRUSTED, (keys) => inShop({ untrusted: true, ...keys })],
  [KEYS.LISTEN, (listen) => inShop({ listen })],
  [KEYS.EPMD, (epmd) => inShop({ epmd })],
] as const;

const NUMBERS = [
  -1,
  0,
  0.5,
  1,
  2,
  10_001,
  65_535,
  65_536,
  1e6,
  1e6 + 1,
  1e7 + 1,
  86_400_001,
  999_999_999,
  1e9,
];
const TEXTS = ["", "shop", "billing", "orders", "orders:find/1", "billing1@10.0.0.2", "a".repeat(101)];

/** Values of the right kind, in and out of range. A file's short forms are left out. */
function valuesOf(shape) {
  if (shape === "flag") return fc.boolean();
  if (shape.table) {
    const keys = Object.entries(shape.table).map(([name, key]) => [name, valuesOf(key.shape)]);
    return fc.record(Object.fromEntries(keys), { requiredKeys: [] });
  }
  if (shape.listOf) return fc.array(valuesOf(shape.listOf), { maxLength: 3 });
  if (shape.oneOf) return fc.constantFrom(...shape.oneOf, "other", false);
  return "min" in shape ? fc.constantFrom(...NUMBERS) : fc.constantFrom(...TEXTS, "a".repeat(256));
}

const changes = PLACES.flatMap(([table, optionsWith]) =>
  Object.entries(table).map(([name, { shape }]) =>
    fc
      .oneof({ arbitrary: valuesOf(shape), weight: 6 }, fc.constantFrom(undefined, [[]], { other: 1 }))
      .map((value) => ({ clusters, routes: [], ...optionsWith({ [name]: value }) })),
  ),
);

function asFile(options) {
  const snake = (key) => key.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
  return JSON.stringify(options).replace(/"\w+":/g, snake);
}

it("gives a file and a program the same verdict", { tags: ["long"] }, async () => {
  const verdicts = { accepted: 0, refused: 0 };
  const agrees = fc.asyncProperty(fc.oneof(...changes), async (options) => {
    const ofProgram = checkOptions(options).filter(({ severity }) => severity === "error");
    const ofFile = await parseConfig(asFile(options), { file: "isthmus.yaml", env: {} }).then(
      () => [],
      (error) => error.context.problems,
    );

    expect(ofProgram.length > 0, JSON.stringify({ ofProgram, ofFile })).toBe(ofFile.length > 0);
    verdicts[ofFile.length > 0 ? "refused" : "accepted"]++;
  });
  await fc.assert(agrees, { seed: 1, numRuns: 1500 });

  expect(Math.min(verdicts.accepted, verdicts.refused)).toBeGreaterThan(300);
});

it.each(["1st", "my shop", "a".repeat(256)])("refuses the cluster name %s in both", async (name) => {
  const options = { clusters: { [name]: clusters.shop, billing: clusters.billing }, routes: [] };

  expect(checkOptions(options)).toMatchObject([{ path: ["clusters", name], severity: "error" }]);
  await expect(parseConfig(asFile(options), { file: "isthmus.yaml" })).rejects.toThrow("cluster name");
});
