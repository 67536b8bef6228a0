// Writes the single-file copies of the BEAM helpers in deploy/, for users who copy a file instead of adding
// the Mix package.
//
//   node scripts/beam-copies.mjs
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { root } from "./lib/root.mjs";

const WORKER = "lib/isthmus/worker";

/** @returns {Record<string, string>} the contents of each copy, by its path */
export function beamCopies() {
  const parts = readdirSync(join(root, "beam", WORKER)).sort();
  return {
    "deploy/elixir/isthmus.ex": copyOf("#", ["lib/isthmus.ex"]),
    "deploy/elixir/isthmus_worker.ex": copyOf("#", [
      `${WORKER}.ex`,
      ...parts.map((name) => `${WORKER}/${name}`),
    ]),
    "deploy/pool/isthmus_pool.ex": copyOf("#", ["lib/isthmus/pool.ex"]),
    "deploy/pool/isthmus_pool.erl": copyOf("%%", ["src/isthmus_pool.erl"]),
  };
}

function copyOf(comment, files) {
  const sources = files.map((file) => readFileSync(join(root, "beam", file), "utf8"));
  const note =
    "Generated from the Isthmus package in beam/ by scripts/beam-copies.mjs. It works when it is copied alone.";
  return [`${comment} ${note}\n`, ...sources].join("\n");
}

if (process.argv[1] === fileURLToPath(import.meta.url))
  for (const [path, text] of Object.entries(beamCopies())) writeFileSync(join(root, path), text);
