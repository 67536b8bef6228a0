import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { parseAllDocuments } from "yaml";
import { ADDITION, STARTER, withAddition } from "../../../../test/support/guides.ts";
import { parseConfig } from "../../src/config/config.ts";

const root = new URL("../../../../", import.meta.url);
const read = (path: string): string => readFileSync(new URL(path, root), "utf8");
const files = execFileSync("git", ["ls-files", "*.md", "*.yaml"], { cwd: root, encoding: "utf8" })
  .split("\n")
  // The chart's templates are not YAML until Helm has filled them in.
  .filter((path) => !path.startsWith("deploy/helm/templates/"))
  .filter((path) => /^(README|docs|deploy|examples|packages\/[^/]+\/(README|docs))/.test(path));

const env = {
  POD_IP: "10.0.0.5",
  NODE_HOST: "web1",
  INSTANCE: "9101",
  HOSTNAME: "one",
  BRIDGE: "one",
  BRIDGE_HOST: "10.0.0.15",
  SOUTH_HOST: "south1.example",
  SHOP_HOSTS: "10.0.0.11",
  BILLING_HOSTS: "10.0.0.13",
  SHOP_EPMD_PORT: "4369",
  BILLING_EPMD_PORT: "4370",
};

/**
 * The configurations of `isthmus run` in a file: the file, blocks of a page, or the values of a ConfigMap.
 */
function configurationsIn(path: string): string[] {
  const text = read(path);
  const texts = path.endsWith(".md")
    ? [...text.matchAll(/```yaml\n([\s\S]*?)```/g)].map(([, block]) =>
        block!.startsWith(ADDITION) ? withAddition(STARTER, block!) : block!,
      )
    : [
        text,
        ...parseAllDocuments(text).flatMap((one) =>
          Object.values<string>((one.toJS() as { data?: object }).data ?? {}),
        ),
      ];
  return texts.filter((one) => /^clusters:\n/m.test(one) && !/^apiVersion:/m.test(one));
}

it("no configuration that we show causes a warning", async () => {
  const found: string[] = [];
  let count = 0;
  for (const path of files)
    for (const text of configurationsIn(path)) {
      // a page may show a literal secret, but a file that users copy must not
      const isPublic = !path.endsWith(".md");
      const options = { file: "isthmus.yaml", env, withoutSecrets: true, isPublic };
      const config = await parseConfig(text, options).catch((error: Error) => String(error.message));
      // an example of one cluster
      if (typeof config === "string" && config.includes("at least two clusters")) continue;
      count++;
      if (typeof config === "string") found.push(`${path}: ${config}`);
      else found.push(...config.warnings.map(({ key, message }) => `${path}: ${key} ${message}`));
    }
  expect(count).toBeGreaterThan(5);
  expect(found).toEqual([]);
});
