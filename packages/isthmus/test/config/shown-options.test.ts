import { expect, it } from "vitest";
import { parseConfig } from "../../src/config/config.ts";
import { PLAIN_STRATEGY_OPTIONS } from "../../src/config/secrets.ts";
import { STRATEGY_FACTS } from "../../src/reference/strategies.ts";

/** The error of a file whose discovery has these options, and lacks a variable on the same line. */
async function errorFor(options: string): Promise<string> {
  const text = `clusters:
  shop:
    cookie: the-cookie-of-the-shop
    discovery: { strategy: dns-poll, config: { query: "\${SHOP_HOSTS}", ${options} } }
`;
  return await parseConfig(text, { file: "isthmus.yaml", env: {} }).then(
    () => expect.unreachable("The file was accepted."),
    (error: Error) => error.message,
  );
}

it.each(["node_basename: shop", "hosts: [shop@web1, shop@web2]", "namespace: shop, polling_interval: 500"])(
  "an error shows the strategy's %s",
  async (options) => {
    expect(await errorFor(options)).toContain(options);
  },
);

it.each([
  "token: s3cret",
  "tokn: s3cret",
  "url: s3cret",
  "command: [discover, s3cret]",
  "headers: { service: s3cret }",
  "options: { config: { service: s3cret } }",
  "node_basename: { key: s3cret }",
  'hosts: ["https://root:s3cret@etcd1:2379"]',
  'service: "postgres://shop:s3cret@db/shop"',
])("an error hides the strategy's %s", async (options) => {
  const message = await errorFor(options);
  expect(message).toContain("***");
  expect(message).not.toContain("s3cret");
});

it("only options that exist, and that are no strategy's secret, are shown", () => {
  const options = STRATEGY_FACTS.flatMap((strategy) => strategy.options);
  expect(options.map(({ name }) => name)).toEqual(expect.arrayContaining([...PLAIN_STRATEGY_OPTIONS]));

  const secrets = options
    .filter(({ shape }) => shape.secret)
    .flatMap(({ name, aliases }) => [name, ...aliases]);
  expect(secrets).toContain("token");
  expect(secrets.filter((name) => PLAIN_STRATEGY_OPTIONS.has(name))).toEqual([]);
});
