// The guides that add to the starter's deployment, for the tests that follow them.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse, stringify } from "yaml";
import { root } from "./pages.ts";

export const STARTER = readFileSync(join(root, "examples/starter/isthmus.yaml"), "utf8");
/** The first line of a block that a reader adds to the starter's file. */
export const ADDITION = "# add to isthmus.yaml\n";

const GUIDES = {
  cookies: "docs/guides/cookies.md",
  tls: "docs/guides/tls.md",
  pubsub: "docs/guides/pubsub.md",
  failover: "docs/guides/failover.md",
  clients: "docs/nodejs/call-elixir.md",
  frameworks: "docs/nodejs/frameworks.md",
  partners: "docs/guides/partners.md",
  erlang: "docs/guides/erlang.md",
  sites: "docs/guides/two-sites.md",
} as const;

/** The guide's only code block or inline code that contains `part`. */
export function fromGuide(guide: keyof typeof GUIDES, part: string): string {
  const code = readFileSync(join(root, GUIDES[guide]), "utf8").matchAll(/^```\w*\n(.*?)^```|`([^`]+)`/gms);
  const found = Array.from(code, ([, block, inline]) => block ?? inline!).filter((text) =>
    text.includes(part),
  );
  if (found.length !== 1)
    throw new Error(`${GUIDES[guide]} has ${found.length} pieces of code with: ${part}`);
  return found[0]!;
}

/** Adds lines to a YAML file as a reader would, each under the keys that the file already has. */
export function withAddition(file: string, addition: string): string {
  return stringify(merged(parse(file), parse(addition)), { lineWidth: 0 });
}

function merged(old: unknown, added: unknown): unknown {
  if (old === undefined) return added;
  if (Array.isArray(old)) return old.concat(added);
  if (typeof old !== "object") throw new Error(`The addition repeats a key whose value is already ${old}.`);

  const map: Record<string, unknown> = { ...old };
  for (const [key, value] of Object.entries(added as object)) map[key] = merged(map[key], value);
  return map;
}
