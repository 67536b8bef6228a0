import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { loadConfig, parseConfig } from "../../src/config/config.ts";
import { listRisksAsWarnings, ownCluster, refusalOf } from "./support.ts";

listRisksAsWarnings();

const TEXT = `# a café
clusters:
  shop: { node: to_billing@10.0.0.5, cookie: a-long-cookie-of-20 }
  billing: { node: to_shop@10.0.0.5, cookie: another-cookie-of-20 }
routes:
  - { from: shop, to: billing, name: café, node: billing1@10.1.0.11 }
`;

let folder: string;
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), "isthmus-encoding-"));
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

function load(bytes: Buffer) {
  const file = join(folder, "isthmus.yaml");
  writeFileSync(file, bytes, { mode: 0o600 });
  return loadConfig(file);
}
const parse = (text: string) => parseConfig(text, { file: "isthmus.yaml", env: {} });

describe("a configuration file", () => {
  it("may be UTF-8 as Windows editors save it", async () => {
    const { routes } = await load(Buffer.from(`\ufeff${TEXT.replaceAll("\n", "\r\n")}`));
    expect(routes[0]!.name).toBe("café");
    expect((await parse(TEXT.replaceAll("\n", "\r"))).routes).toEqual(routes);
  });

  it("is refused in another encoding, which would change names silently", async () => {
    expect(await refusalOf(load(Buffer.from(TEXT, "latin1")))).toContain(
      "isthmus.yaml:1:1: The file is not UTF-8 text. Save it as UTF-8.",
    );
    for (const mark of ["", "\ufeff"])
      expect(await refusalOf(load(Buffer.from(mark + TEXT, "utf16le")))).toContain("Save it as UTF-8");
  });

  it("is refused with invisible characters, except in comments", async () => {
    for (const [from, to, place] of [
      ["cookie: a", "cookie:\u00a0a", "3:45: This is a no-break space (U+00A0)."],
      ["  shop:", "\u00a0 shop:", "3:1: This is a no-break space"],
      ["cookie: a", "cookie: “a”", "3:46: This is a typographic quote, “"],
      ["name: café", 'name: "café\u200b"', "6:43: This is an invisible character (U+200B)."],
    ] as const)
      expect(await refusalOf(parse(TEXT.replace(from, to)))).toContain(`isthmus.yaml:${place}`);
    await parse(TEXT.replace("# a café", "# a\u00a0café"));
    const { routes } = await parse(TEXT.replace("name: café", 'name: "caf\\u00a0"'));
    expect(routes[0]!.name).toBe("caf\u00a0");
  });
});

it("node names are read as people copy them, wherever the file has one", async () => {
  const copied = TEXT.replace("to_billing@10.0.0.5", ':"to_billing@10.0.0.5"')
    .replace("to_shop@10.0.0.5", `"'to_shop@10.0.0.5' "`)
    .replace("billing1@10.1.0.11", `':"billing1@10.1.0.11"'`);
  const { clusters, routes } = await parse(copied);
  expect(ownCluster(clusters, "shop").node).toBe("to_billing@10.0.0.5");
  expect(ownCluster(clusters, "billing").node).toBe("to_shop@10.0.0.5");
  expect(routes[0]!.nodes).toEqual(["billing1@10.1.0.11"]);
});
