import { readFileSync } from "node:fs";

const SCRIPTS = [
  "console",
  "details",
  "dom",
  "evidence",
  "map",
  "nodes",
  "problems",
  "routes",
  "search",
  "services",
  "words",
  "work",
];

/** The console's files, by URL path. They are in the `console` folder, next to `src` and `dist`. */
const FILES: Readonly<Record<string, readonly [file: string, type: string]>> = {
  "/": ["index.html", "text/html; charset=utf-8"],
  "/console.css": ["console.css", "text/css; charset=utf-8"],
  ...Object.fromEntries(
    SCRIPTS.map((name) => [`/${name}.js`, [`${name}.js`, "text/javascript; charset=utf-8"]]),
  ),
  "/icon.svg": ["icon.svg", "image/svg+xml"],
};

/**
 * The Content Security Policy. Node and process names come from peers. If a bug ever rendered such a name as
 * HTML, this policy would stop the HTML from running scripts or loading resources.
 */
const POLICY =
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
  "base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/** Returns the response for one of the console's paths, or undefined for any other path. */
export function consoleFile(path: string) {
  const found = Object.hasOwn(FILES, path) ? FILES[path] : undefined;
  if (found === undefined) return undefined;
  const [file, type] = found;
  const body = readFileSync(new URL(`../../console/${file}`, import.meta.url));
  const headers = { "content-security-policy": POLICY, "referrer-policy": "no-referrer" };
  return { status: 200, type, body, headers };
}
