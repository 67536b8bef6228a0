import { readFileSync } from "node:fs";
import { join } from "node:path";
import { build } from "esbuild";
import { expect, it } from "vitest";
import { readManifest } from "../../scripts/lib/manifest.mjs";
import { publishedManifest } from "../../scripts/lib/write-package.mjs";
import { pagesIn, root } from "../support/pages.ts";

it("no page installs a package of ours from npm, where we do not own their names", () => {
  const ours =
    /(?:npm (?:install|i)|pnpm add|yarn add|npm exec|pnpm dlx)(?: [^\s#]+)* (?:@isthmus\/|isthmus\b).*/g;
  const found = pagesIn("").flatMap((page) => readFileSync(join(root, page), "utf8").match(ours) ?? []);
  expect(found).toEqual([]);
});

it("only the page on installing says where packages come from", () => {
  const source =
    /packed\/alone|\.tgz|isthmus_beam, |ghcr\.io|dist\/isthmus-|npm run (pack|program)|npx isthmus/;
  const pages = pagesIn("").filter((page) => source.test(readFileSync(join(root, page), "utf8")));
  expect(pages.filter((page) => page !== "docs/contributing/releasing.md")).toEqual(["docs/path/install.md"]);
});

// what a git URL installs: package managers read the dependencies before they run `prepare`
it.each(["dependencies", "optionalDependencies", "peerDependencies", "peerDependenciesMeta"])(
  "the manifest of the repository has the %s of all packages",
  (kind) =>
    expect(readManifest(root)[kind]).toEqual(publishedManifest({ name: "isthmus", alone: true })[kind]),
);

it("prepare imports no TypeScript, which Node.js would refuse to run below node_modules", async () => {
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: ["scripts/prepare.mjs"],
    bundle: true,
    format: "esm",
    platform: "node",
    packages: "external",
    metafile: true,
    write: false,
  });
  const files = Object.keys(metafile.inputs);
  expect(files).toContain("scripts/lib/run.mjs");
  expect(files.filter((file) => file.endsWith(".ts"))).toEqual([]);
});
