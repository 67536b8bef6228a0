import { expect, it } from "vitest";
import { parseConfig } from "../../src/config/config.ts";
import { listRisksAsWarnings } from "./support.ts";

listRisksAsWarnings();

const N = `\${INSTANCE}`;
const nats = (prefix: string): string => `nats: { servers: "nats://nats.example", prefix: "${prefix}" }`;

it.each([
  [true, "pool: {}", '"wss://south.example"', ""],
  [false, "", '"wss://south.example"', ""],
  [false, "pool: {}", `"wss://south${N}.example"`, ""],
  [false, "pool: {}", `["wss://a${N}.example", "wss://b${N}.example"]`, ""],
  [true, "pool: {}", `["wss://a${N}.example", "wss://b.example"]`, ""],
  [true, "pool: {}", '"nats://nats.example"', nats("pair")],
  [false, "pool: {}", '"nats://nats.example"', nats(`pair${N}`)],
  [false, "pool: {}", '"wss://south.example", accept_warnings: shared_trunk', ""],
])("shared_trunk is %s with %j and connect: %s %s", async (warns, pool, connect, more) => {
  const text = `${pool}
clusters:
  shop: { node: "bridge${N}@shop.example", cookie: the-long-cookie-of-the-shop }
  billing: { site: south }
trunk:
  site: north
  sites: { south: { secret: a-secret-of-the-two-sites, connect: ${connect} } }
  ${more}`;
  const { warnings } = await parseConfig(text, { file: "isthmus.yaml", env: { INSTANCE: "1" } });
  expect(warnings.some(({ name }) => name === "shared_trunk")).toBe(warns);
});
