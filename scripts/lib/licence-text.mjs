import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { readManifest } from "./manifest.mjs";
import { root } from "./root.mjs";
import { StepFailed } from "./run.mjs";

/**
 * The licence of a third-party package, from its licence file or its README. A package that only names its
 * licence gets the standard text.
 * @param {string} home the package's folder
 * @returns {string}
 */
export function licenceText(home) {
  const own = readFirst(home, /^licen[cs]e/i);
  if (own !== undefined) return own;
  const section = readFirst(home, /^readme/i)?.split(/^#+ *licen[cs]e\s*$/im)[1];
  if (section?.includes("Copyright")) return section.trim();

  const { name, license, author } = readManifest(home);
  if (license === "Apache-2.0") return readFirst(root, /^LICENSE$/);
  if (license === "MIT" && author !== undefined) {
    // The terms are the same in every MIT licence, so take them from a package that we always bundle.
    const mit = licenceText(join(root, "node_modules", "ws"));
    return `Copyright (c) ${author.name ?? author}\n\n${mit.slice(mit.indexOf("Permission is hereby granted"))}`;
  }
  throw new StepFailed(
    `${name} has no text for its licence ${license}. Add one in scripts/lib/licence-text.mjs.`,
  );
}

/** @param {string} folder @param {RegExp} pattern @returns {string | undefined} */
function readFirst(folder, pattern) {
  const file = readdirSync(folder).find((name) => pattern.test(name));
  return file === undefined ? undefined : readFileSync(join(folder, file), "utf8").trim();
}
