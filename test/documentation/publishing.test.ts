// What a reader sees on npm, on Hex and in the chart must work without a clone.
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { parse } from "yaml";
import { installNotes } from "../../scripts/lib/install-notes.ts";
import { licenceText } from "../../scripts/lib/licence-text.mjs";
import { readManifest } from "../../scripts/lib/manifest.mjs";
import { publishedPage } from "../../scripts/lib/published-pages.mjs";
import { findRepository, requireRepository } from "../../scripts/lib/repository.mjs";
import { publishedManifest } from "../../scripts/lib/write-package.mjs";
import { writeChart, writeMixPackage } from "../../scripts/lib/write-sources.ts";
import { pagesIn, root } from "../support/pages.ts";

const { version } = readManifest(root);
const HOME = "https://github.com/Example/isthmus";
const read = (...path: string[]): string => readFileSync(join(...path), "utf8");
let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "isthmus-publishing-"));
  vi.stubEnv("ISTHMUS_REPOSITORY", "Example/isthmus");
  vi.stubEnv("GITHUB_REPOSITORY", "");
});
afterEach(() => {
  rmSync(folder, { recursive: true });
  vi.unstubAllEnvs();
});

it("no published page needs a clone, and its links lead to files of the release", () => {
  for (const page of [...pagesIn("packages"), "beam/README.md", "deploy/helm/README.md"]) {
    const text = publishedPage(read(root, page), page, findRepository());
    expect(text, page).not.toMatch(/~\/isthmus|OWNER|\]\((?!https?:|#)/);
    for (const [, path] of text.matchAll(/Example\/isthmus\/\w+\/v[^/]+\/([^#)\s]*)/g))
      expect(existsSync(join(root, path!)), `${page}: ${path}`).toBe(true);
  }
});

it.each([
  ["[`a`](../core#b)", `[\`a\`](${HOME}/blob/v${version}/packages/core#b)`],
  ["[a]: docs/a.md", `[a]: ${HOME}/blob/v${version}/packages/etf/docs/a.md`],
  ["![a](a.png)", `![a](${HOME}/raw/v${version}/packages/etf/a.png)`],
  ["[a](#b) `f[0](x)`\n```js\nf[0](x)\n```", "[a](#b) `f[0](x)`\n```js\nf[0](x)\n```"],
])("publishes %j", (text, published) => {
  expect(publishedPage(text, "packages/etf/README.md", findRepository())).toBe(published);
});

it("the packages and the chart name the repository, and the chart uses the published image", () => {
  expect(publishedManifest({ name: "@isthmus/etf" }).repository.url).toBe(`git+${HOME}.git`);
  writeChart(join(folder, "chart"));
  expect(parse(read(folder, "chart/values.yaml")).image.repository).toBe("ghcr.io/example/isthmus");
  expect(parse(read(folder, "chart/Chart.yaml"))).toMatchObject({ sources: [HOME], appVersion: version });
  writeMixPackage(join(folder, "hex"));
  expect(read(folder, "hex/mix.exs")).toContain(`"GitHub" => "${HOME}"`);
  expect(read(folder, "hex/README.md")).toContain(`${HOME}/blob/v${version}/docs/path/install.md`);
});

it("the placeholder can be packed, but not released", () => {
  vi.stubEnv("ISTHMUS_REPOSITORY", "OWNER/isthmus");
  expect(publishedManifest({ name: "isthmus" })).not.toHaveProperty("repository");
  const release = spawnSync(process.execPath, ["scripts/release.mjs"], { cwd: root, encoding: "utf8" });
  expect(release).toMatchObject({ status: 1, stderr: expect.stringContaining("placeholder") });
});

it("a release refuses a malformed address, and one that is not its workflow's", () => {
  vi.stubEnv("GITHUB_REPOSITORY", "example/isthmus");
  expect(requireRepository).toThrow("but this is example/isthmus");
  vi.stubEnv("ISTHMUS_REPOSITORY", HOME);
  expect(requireRepository).toThrow("must have the form owner/name");
});

it("the publish workflow uploads only for a tag, and only after the full check", () => {
  const { jobs } = parse(read(root, ".github/workflows/publish.yml"));
  expect(jobs.publish.needs).toContain("check");
  expect(jobs.check.steps).toContainEqual({ run: ".ci/run" });
  const isUpload = /attest|login| push |publish\.mjs$|gh release/;
  const uploads = jobs.publish.steps.filter(({ run, uses }) => isUpload.test(run ?? uses));
  expect(uploads).not.toEqual([]);
  for (const step of uploads) expect(step.if).toMatch(/^github\.event_name == 'push'($| && [^|]*$)/);
});

it("the job that may publish runs only GitHub's own actions, and asks npm nothing without the setting", () => {
  const { steps } = parse(read(root, ".github/workflows/publish.yml")).jobs.publish;
  expect(steps.filter(({ uses }) => uses !== undefined && !uses.startsWith("actions/"))).toEqual([]);
  const withNpm = steps.filter(({ run = "" }) => /publish\.mjs|npm (publish|view)/.test(run));
  expect(withNpm).toHaveLength(2);
  for (const step of withNpm) expect(step.if).toMatch(/(^| && )env\.PUBLISH_TO_NPM == 'true'$/);
});

it("without the setting, neither the notes nor the Mix package send a user to npm or Hex", () => {
  const fromRegistry = /npm install (?!\.\/vendor\/)|npx |isthmus_beam, "|npmjs\.com|hex\.pm|hexdocs/;
  expect(installNotes(findRepository(), false)).not.toMatch(fromRegistry);
  writeMixPackage(join(folder, "mix"));
  for (const file of ["mix.exs", "README.md"]) expect(read(folder, "mix", file)).not.toMatch(fromRegistry);
  expect(installNotes(findRepository(), true)).toContain(`npm install @isthmus/client@${version}\n`);
});

it("a bundled package without a licence file still gets a licence text", () => {
  const textOf = (license: string): string => {
    writeFileSync(
      join(folder, "package.json"),
      JSON.stringify({ name: "a", license, author: "Its authors" }),
    );
    return licenceText(folder);
  };
  expect(textOf("MIT")).toMatch(/^Copyright \(c\) Its authors\n\nPermission is hereby granted/);
  expect(textOf("Apache-2.0")).toContain("TERMS AND CONDITIONS");
  expect(() => textOf("ISC")).toThrow("has no text");
  writeFileSync(join(folder, "README.md"), "# a\n\n## License\n\nCopyright and terms\n");
  expect(textOf("ISC")).toBe("Copyright and terms");
});

it("a clone with core.autocrlf=true keeps its line endings", () => {
  const args = ["-c", "core.autocrlf=true", "cat-file", "--filters", "HEAD:beam/lib/isthmus.ex"];
  expect(execFileSync("git", args, { cwd: root, encoding: "utf8" })).not.toContain("\r");
});
