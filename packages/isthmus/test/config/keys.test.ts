import { expect, it } from "vitest";
import { wholeSchema } from "../../src/config/schema.ts";
import { wholeSchema as formSchema } from "../../src/form/config.ts";
import { keyFacts } from "../../src/reference/keys.ts";

it.each([
  ["run", wholeSchema],
  ["form", formSchema],
])("each key of isthmus %s says what it means", (_, schema) => {
  const facts = keyFacts(schema);
  expect(facts.length).toBeGreaterThan(30);
  expect(facts.filter(({ description }) => !/^[A-Z`{].*\.$/.test(description))).toEqual([]);
  const paths = facts.map(({ path }) => path);
  expect(paths.filter((path, i) => paths.indexOf(path) !== i)).toEqual([]);
});

it("knows a key's path and default, and whether it is required", () => {
  expect(keyFacts(wholeSchema)).toEqual(
    expect.arrayContaining([
      { path: "clusters.NAME.cookie", description: expect.stringMatching(/^Required\. The cluster/) },
      {
        path: "admin.listen.port",
        description: expect.stringMatching(/ Default: `4390`\.$/),
      },
      { path: "routes[].to", description: expect.stringMatching(/^Required\. /) },
    ]),
  );
});
