// The mistakes that people make in their first files, and while they rotate a cookie.
import { describe, expect, it } from "vitest";
import { parseConfig } from "../../src/config/config.ts";
import { listRisksAsWarnings } from "./support.ts";

listRisksAsWarnings();

const [NEW, OLD] = ["new-cookie-0123456789", "old-cookie-0123456789"];
const env = { NEW, OLD, BOTH: `${NEW},${OLD}`, EMPTY: "" };

function parse({ cookie = "${NEW}", shop = "", route = "", top = "", withoutSecrets = false }) {
  const text = `
clusters:
  shop:
    node: to_billing@10.0.0.5
    cookie: ${cookie}
    ${shop}
  billing: { node: to_shop@10.0.0.5, cookie: billing-cookie-12345 }
routes:
  - { from: shop, to: billing, function: Api.run/1, node: billing@10.0.0.6, ${route} }
${top}`;
  return parseConfig(text, { file: "isthmus.yaml", env, withoutSecrets });
}

const warnings = async (parts: object) =>
  (await parse(parts)).warnings.map(({ name, message }) => `${name}: ${message}`);

describe("a list of cookies", () => {
  it("skips an optional variable that is empty or unset", async () => {
    const config = await parse({ cookie: '["${EMPTY:-}", "${NEW}", "${UNSET:-}", "${OLD:-}"]' });
    expect(config.clusters["shop"].cookie).toHaveLength(2);
    expect(config.warnings).toEqual([]);
  });

  it.each([
    ['["${NEW}", "${EMPTY}"]', 'which is empty. Set it, or write "${EMPTY:-}"'],
    ['["${NEW}", "${UNSET}"]', "which is not set"],
    ['["${NEW}", ""]', "cookie[1] is empty"],
    ['["${EMPTY:-}", "${UNSET:-}"]', "must have at least one cookie"],
    ["${EMPTY:-}", "cookie is empty"],
    ["[${NEW}, ${OLD}]", "must be in quotes"],
  ])("%s is refused", async (cookie, message) => {
    await expect(parse({ cookie })).rejects.toThrow(message);
  });

  it.each(["${NEW}, ${OLD}", "${NEW} ${OLD}", "${BOTH}", "\n      - ${NEW}\n        - ${OLD}", "${A}, ${B}"])(
    "%j looks like two",
    async (cookie) => {
      expect(await warnings({ cookie, withoutSecrets: true })).toEqual([
        expect.stringContaining("two cookies"),
      ]);
    },
  );

  it.each(["${OLD:-none}", "${UNSET:-${EMPTY:-a-long-word-for-no-cookie}}"])(
    "warns of the default in %s",
    async (entry) => {
      expect(await warnings({ cookie: `["\${NEW}", "${entry}"]` })).toEqual([
        expect.stringMatching(/^default_cookie/),
      ]);
    },
  );
});

it.each([
  { cookie: "${UNSET}" },
  { cookie: "${UN SET}" },
  { top: 'trunk: { site: a, sites: { b: { secret: "${UNSET}", connect: "wss://a:${UNSET}@b" } } }' },
  { top: 'tracing: { headers: { authorization: "Bearer ${UNSET}" } }' },
  { shop: 'discovery: { strategy: postgres, config: { url: "${UNSET}", password: "${UNSET}" } }' },
])("no default is advised for the secret in %j", async (parts) => {
  const { message } = await parse(parts).catch((error) => error);
  expect(message).toContain("variable");
  expect(message).not.toContain(":-");
});

it.each([
  [{ route: 'structs: ["%Shop.Order{}"]' }, "such as Shop.Order."],
  [{ route: 'structs: "Money.t()"' }, "such as Money."],
  [{ route: "rate: { per_second: 1.000 }" }, "Write 1 or 1000."],
  [{ top: "pool: {}" }, "no_discovery"],
  [{ shop: "untrusted: true\n    atoms: [USD]" }, 'write ":USD"'],
])("%j gets a warning", async (parts, warning) => {
  expect(await warnings(parts)).toEqual([expect.stringContaining(warning)]);
});

it.each([
  { cookie: '"k,9!x<Q;w]2$7&zP*a,bc"' },
  { cookie: "a cookie of some words" },
  { cookie: '["${NEW}", "${UNSET:-${OLD}}"]' },
  { top: "pool: {}", shop: "clients: true" },
  { top: "pool: {}", shop: "discovery: { hosts: [shop@10.0.0.7] }" },
  { shop: 'untrusted: true\n    atoms: [":USD", zip, tags, user, ssl_mode]' },
])("%j gets none", async (parts) => {
  expect(await warnings(parts)).toEqual([]);
});

it.each([
  [{ route: "rate: 100" }, /such as \{ per_second: \.\.\. \}.*rate: 100/s],
  [{ top: "pool: true" }, /such as \{\}.*pool: true/s],
  [{ route: "structs: [%Money{}]" }, /without % and braces/],
])("%j is shown the right form", async (parts, message) => {
  await expect(parse(parts)).rejects.toThrow(message);
});

it("a number may have underscores", async () => {
  expect((await parse({ route: "max_bytes: 1_000_000" })).routes[0].maxBytes).toBe(1_000_000);
});
