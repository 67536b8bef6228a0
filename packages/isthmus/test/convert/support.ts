import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { convert } from "../../src/convert/convert.ts";
import { evaluate } from "../../src/convert/settings.ts";
import { parseFormConfig } from "../../src/form/config.ts";

/** The result of a conversion. */
export interface Converted {
  /** The YAML under `topologies:`, without its indentation and the comments about open gossip. */
  readonly topologies: string;
  /** The comments at the top of the file. */
  readonly notes: string;
  readonly yaml: string;
}

/**
 * Writes the files into a temporary project, and converts the first one. `variables` are passed as `--env`.
 */
export async function converted(
  files: string | Readonly<Record<string, string>>,
  variables: readonly string[] = [],
): Promise<Converted> {
  const project = typeof files === "string" ? { "config/runtime.exs": files } : files;
  const folder = mkdtempSync(join(tmpdir(), "isthmus-convert-"));
  try {
    for (const [name, text] of Object.entries(project)) {
      mkdirSync(dirname(join(folder, name)), { recursive: true });
      writeFileSync(join(folder, name), text);
    }
    const [file] = Object.keys(project) as [string];
    const yaml = await convert(await evaluate(join(folder, file), variables), file);
    const [head, topologies] = yaml.split("\ntopologies:\n") as [string, string];
    return {
      yaml,
      topologies: topologies.replace(/^ {2}/gm, "").replace(/^[# ]*# A line is missing.*\n/gm, ""),
      notes: head.split('\n# Run "isthmus form')[0]!,
    };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Checks that `isthmus form` accepts a configuration, once the line that it asks for is there. */
export async function checkForm(yaml: string, variables: Readonly<Record<string, string>> = {}) {
  const env = { RELEASE_NODE: "app@10.0.0.5", RELEASE_COOKIE: "the-cookie-of-the-app", ...variables };
  const completed = yaml.replace(
    /(# A line is missing.*\n(?: *#.*\n)* {2}\S+:\n)/g,
    "$1    accept_warnings: open_gossip\n",
  );
  // The tests have short secrets, of which some look like Elixir's interpolation.
  const accepting = completed.replace(
    /^( +)secret: (.*)\n/gm,
    (line, indent, secret) =>
      `${line}${indent}accept_warnings: [open_gossip${secret.includes("#{") ? ", misread" : ""}]\n`,
  );
  return await parseFormConfig(accepting, { file: "isthmus.yaml", env });
}

/** A `mix.lock` with this version of libcluster. */
export function mixLock(version: string): Readonly<Record<string, string>> {
  return {
    "mix.lock": `%{\n  "libcluster": {:hex, :libcluster, "${version}", "0123", [:mix], [], "hexpm", "4567"},\n}\n`,
  };
}
