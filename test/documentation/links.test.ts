import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, it } from "vitest";
import { pagesIn, root } from "../support/pages.ts";

/** The text of a page without its code. */
function prose(page: string): string {
  return readFileSync(page, "utf8").replace(/^( *)```[\s\S]*?^\1```$/gm, "");
}

/** The anchors that GitHub gives to the headings of a page. */
function anchors(page: string): Set<string> {
  const found = new Set<string>();
  for (const [, title] of prose(page).matchAll(/^#+ +(.*)$/gm)) {
    const text = title!.replace(/\[([^\]]*)\]\([^)]*\)/g, "$1").toLowerCase();
    const anchor = text.replace(/[^\p{L}\p{N}_ -]/gu, "").replaceAll(" ", "-");
    let name = anchor;
    for (let i = 1; found.has(name); i++) name = `${anchor}-${i}`;
    found.add(name);
  }
  return found;
}

it("every relative link of the documentation leads to a file, and to a heading in it", () => {
  const pages = pagesIn("");
  expect(pages.length).toBeGreaterThan(20);
  const dead = pages.flatMap((page) => {
    const links = prose(join(root, page))
      .replace(/`[^`\n]*`/g, "")
      .matchAll(/\]\(([^)\s]+)\)|^\[[^\]]+\]: (\S+)$/gm);
    return Array.from(links, ([, inline, defined]) => inline ?? defined!)
      .filter((link) => !/^\w+:/.test(link))
      .filter((link) => {
        const [path, anchor] = link.split("#") as [string, string?];
        const target = path === "" ? join(root, page) : join(root, dirname(page), path);
        if (!existsSync(target)) return true;
        return anchor !== undefined && (statSync(target).isDirectory() || !anchors(target).has(anchor));
      })
      .map((link) => `${page}: ${link}`);
  });
  expect(dead).toEqual([]);
});

it("the manual's index links every page", () => {
  const index = prose(join(root, "docs/README.md"));
  const pages = pagesIn("docs").map((page) => page.slice("docs/".length));
  expect(pages.filter((page) => !index.includes(`](${page})`))).toEqual(["README.md"]);
});

it("the pages that the source names exist, with the headings that it quotes", () => {
  const pages = pagesIn("");
  const sources = readdirSync(join(root, "packages"), { encoding: "utf8" })
    .flatMap((name) => [join(root, "packages", name, "src"), join(root, "packages", name, "console")])
    .filter((folder) => existsSync(folder))
    .flatMap((folder) =>
      readdirSync(folder, { recursive: true, encoding: "utf8" }).map((file) => join(folder, file)),
    )
    .filter((file) => /\.[jt]s$/.test(file));
  const named = sources.flatMap((file) => [
    ...readFileSync(file, "utf8").matchAll(/(?:[Ss]ee “?([A-Z][\w ]+)”? in )?\b([\w/-]+\.md)\b/g),
  ]);
  expect(named.filter(([, heading]) => heading !== undefined)).not.toEqual([]);
  const isThere = ([, heading, name]: RegExpMatchArray): boolean =>
    pages.some(
      (page) =>
        `/${page}`.endsWith(`/${name}`) &&
        (heading === undefined || prose(join(root, page)).includes(`# ${heading}\n`)),
    );
  expect(named.filter((found) => !isThere(found)).map(([text]) => text)).toEqual([]);
});
