import { existsSync, readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, it } from "vitest";

const root = fileURLToPath(new URL("../..", import.meta.url));
const page = readFileSync(`${root}docs/contributing/architecture.md`, "utf8");

it.each(
  [...page.matchAll(/^### (packages\/\S+)\n([\s\S]*?)(?=^#|^`packages)/gm)].map(([, folder, text]) => [
    folder!,
    text!,
  ]),
)("docs/contributing/architecture.md lists the folders of %s", (folder, text) => {
  const listed = [...text.matchAll(/(?<=^\| [^|]*)`([^`]+)\/`/gm)].map(([, name]) => name);
  const folders = readdirSync(root + folder, { withFileTypes: true }).filter((entry) => entry.isDirectory());
  expect(listed.toSorted()).toEqual(folders.map(({ name }) => name).sort());
  for (const [, file] of text.matchAll(/`(\w+\.ts)`/g))
    expect(existsSync(`${root}${folder}/${file}`)).toBe(true);
});
