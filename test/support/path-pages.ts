// The code blocks of the manual's path, for the tests that run them. Installing has tests of its own.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "./pages.ts";

export const PATH_PAGES = [
  "first-call",
  "export-an-api",
  "test",
  "deploy",
  "operate",
  "when-a-call-fails",
] as const;
export type PathPage = (typeof PATH_PAGES)[number];

export function pathPage(page: PathPage): string {
  return readFileSync(join(root, "docs/path", `${page}.md`), "utf8");
}

export function blocksOf(page: PathPage, language = "\\w+"): string[] {
  const blocks = pathPage(page).matchAll(new RegExp(`^\`\`\`${language}\\n(.*?)^\`\`\``, "gms"));
  return Array.from(blocks, ([, text]) => text!);
}

/** The page's only block that contains `part`. */
export function blockWith(page: PathPage, part: string): string {
  const found = blocksOf(page).filter((text) => text.includes(part));
  if (found.length !== 1) throw new Error(`${page}.md has ${found.length} blocks with: ${part}`);
  return found[0]!;
}
