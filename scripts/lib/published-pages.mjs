// The pages in the repository have relative links. These functions make them work in a package and in the
// release notes.
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, posix } from "node:path";
import { withSlashes } from "./root.mjs";

/** @import { Repository } from "./repository.mjs" */

/** Code is matched too, so that nothing inside it is taken for a link. */
const CODE_OR_LINK = /^ *```[\s\S]*?^ *```$|`[^`\n]*`|(\]\(|^\[[^\]\n]+\]: )(?!\w+:|#)([^)\s]+)/gm;

/**
 * Rewrites every page below `folder`.
 * @param {string} folder a copy of `directory`
 * @param {string} directory a path from the root of the repository
 * @param {Repository} repository
 */
export function rewritePages(folder, directory, repository) {
  for (const page of readdirSync(folder, { recursive: true }).filter((name) => name.endsWith(".md"))) {
    const file = join(folder, page);
    const path = posix.join(directory, withSlashes(page));
    writeFileSync(file, publishedPage(readFileSync(file, "utf8"), path, repository));
  }
}

/**
 * @param {string} text
 * @param {string} path the page's path from the root of the repository
 * @param {Repository} repository
 * @returns {string} the page with absolute links
 */
export function publishedPage(text, path, { url, version }) {
  return text.replace(CODE_OR_LINK, (code, opening, link) => {
    if (link === undefined) return code;
    // GitHub redirects from "blob" to "tree" if the path is a folder.
    const view = /\.(png|svg)$/.test(link) ? "raw" : "blob";
    return `${opening}${url}/${view}/v${version}/${posix.join(posix.dirname(path), link)}`;
  });
}
