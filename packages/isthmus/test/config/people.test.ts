import { expect, it } from "vitest";
import { describeConfig } from "../../src/cli/describe.ts";
import { parseConfig } from "../../src/config/config.ts";
import { listRisksAsWarnings, refusalOf } from "./support.ts";

listRisksAsWarnings();

const SECRET = "0123456789abcdef0123";
const FILE = `
clusters: { shop: { node: bridge@10.0.0.5, cookie: a-long-enough-cookie } }
trunk: { site: prod, listen: { host: 127.0.0.1, port: 8443 } }
people:
  cluster: shop
  record: people.jsonl
  allow: { alice: { secret: ${SECRET} } }
`;
const parse = (text: string) => parseConfig(text, { file: "/etc/isthmus/isthmus.yaml", env: {} });

it("one cluster is enough, and check says what each person can do", async () => {
  const config = await parse(FILE);
  expect(config.warnings).toEqual([]);
  const text = describeConfig(config);
  expect(text).toMatch(/alice +can run any code on every node of shop/);
  expect(text).toContain("/etc/isthmus/people.jsonl");
  expect(text).not.toContain(SECRET);
});

it.each(["allow: {}", "allow:"])("the last person can be removed: %s", async (allow) => {
  expect(describeConfig(await parse(FILE.replace(/allow: .*/, allow)))).toContain("nobody may attach");
});

it("warns about ws:// on anything but loopback", async () => {
  const { warnings } = await parse(FILE.replace("host: 127.0.0.1, ", ""));
  expect(warnings).toMatchObject([{ key: "trunk.listen", message: expect.stringContaining("unencrypted") }]);
});

it.each([
  ["alice:", "shop:", "people.allow.shop is also the name of a site or a cluster"],
  ["alice:", "prod:", "people.allow.prod is also the name of a site or a cluster"],
  [
    "site: prod,",
    `site: prod, sites: { alice: { secret: x${SECRET} } },`,
    "people.allow.alice is also the name",
  ],
  ["alice:", "alice@shop:", "is not a valid name"],
  [SECRET, "short", "people.allow.alice.secret is not valid"],
  ["{ alice:", `{ bob: { secret: ${SECRET} }, alice:`, "is also the secret of bob"],
  ["cluster: shop", "cluster: shops", "people.cluster names no local cluster. Use one of: shop."],
  [/trunk: .*/, "", "people needs trunk.site and trunk.listen"],
  ["people:", "pool: {}\npeople:", "people cannot be used in a pool"],
  ["people:", "policy: [{ action: allow, from: alice, pid: true }]\npeople:", "names no cluster"],
  [/people:.*/s, "", "must have at least two clusters"],
])("refuses a file in which %s becomes %s", async (old, text, message) => {
  const refusal = await refusalOf(parse(FILE.replace(old, text)));
  expect(refusal).toContain(message);
  expect(refusal).not.toContain(SECRET);
});
