import { readdirSync, readFileSync } from "node:fs";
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

it.each([
  ["run", wholeSchema],
  ["form", formSchema],
])("some code reads each key of isthmus %s", (_, schema) => {
  const source = new URL("../../src/", import.meta.url);
  const files = [...readdirSync(new URL("config", source)).map((name) => `config/${name}`), "form/config.ts"];
  // Strings, comments and the schemas' own entries do not count as reading a key.
  const code = files
    .map((file) => readFileSync(new URL(file, source), "utf8"))
    .join("\n")
    .replace(/\w+: about\(|".*?"|^ *(\/\/|\/?\*).*/gm, "");
  // These sections are passed on whole. Either the compiler checks their keys, or they are made from the
  // options. `home` can only be true, so its presence is all that is read.
  const passedOn =
    /^(routes|mirrors|groups|pairs|policy|pool|log)\b|\b(limits|guard|removal|database)\.|\.home$/;

  const paths = keyFacts(schema).map(({ path }) => path);
  const isRead = (path: string) => new RegExp(`\\b${path.split(".").at(-1)}\\b`).test(code);
  expect(paths.filter((path) => !passedOn.test(path) && !isRead(path))).toEqual([]);
});
