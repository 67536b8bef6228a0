// Finds what goes wrong when a reader pastes a block of the manual into an interactive shell. A Mac's zsh,
// without any configuration, differs from bash in more ways than a script would show.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { pagesIn, root } from "./pages.ts";

export interface ShellBlock {
  readonly page: string;
  readonly commands: string;
}

interface Hazard {
  /** It is matched against the commands as {@link masked} returns them. */
  readonly pattern: RegExp;
  readonly isSafeInDoubleQuotes: boolean;
  readonly advice: string;
  /** Commands whose output shows the hazard in a real shell. */
  readonly example: string;
}

export const HAZARDS: readonly Hazard[] = [
  {
    pattern: /(?<=^|[\s;])#/,
    isSafeInDoubleQuotes: true,
    advice: "zsh has no comments at its prompt. Move the comment into the text.",
    example: "echo one # two",
  },
  {
    pattern: /(?<!\$)![^\s=(]/,
    isSafeInDoubleQuotes: false,
    advice: "Both shells look up ! in their history. Use single quotes.",
    example: 'echo "one!two"',
  },
  {
    // A pattern in a plain path is meant to match files.
    pattern: /(?<=^|\s)(?![~.]?\/|\[\[?\s)\S*?(?<!\$)[*?[]/,
    isSafeInDoubleQuotes: true,
    advice: "zsh fails if a word with *, ? or [ matches no file. Quote the word.",
    example: "echo http://host/tap?from=shop",
  },
  {
    pattern: /(?<=\s)=\S/,
    isSafeInDoubleQuotes: true,
    advice: "zsh takes a word that starts with = for the name of a program. Quote the word.",
    example: "echo =one",
  },
  {
    pattern: /\$[A-Za-z_]\w*(\[|:[A-Za-z&])/,
    isSafeInDoubleQuotes: false,
    advice: "zsh reads : or [ after a variable as a modifier or an index. Put braces around the name.",
    example: 'image=a/b; echo "$image:test"',
  },
  {
    pattern: /(?<=^|[\s;])([A-Za-z_]\w*)=_*␣[\s\S]*\$\{?\1\b/,
    isSafeInDoubleQuotes: true,
    advice: "zsh does not split a variable into words. Use a function or an array.",
    example: "words='one two'; printf '<%s>' $words",
  },
];

/** A block whose first line names a file shows that file's content, and is not pasted into a shell. */
const FILE_CONTENT = /^# [\w.-]*\/[\w./-]+/;

/** The commands of all shell blocks in the project's pages. */
export function shellBlocks(): ShellBlock[] {
  return pagesIn(".").flatMap((page) => {
    const text = readFileSync(join(root, page), "utf8");
    const blocks = text.matchAll(/^( *)```(sh|bash|zsh|shell|console)\n(.*?)^\1```/gms);
    return Array.from(blocks, ([, indent, language, block]) => {
      const lines = block!.replaceAll(new RegExp(`^${indent}`, "gm"), "");
      const typed = Array.from(lines.matchAll(/^\$ ((?:.*\\\n)*.*\n)/gm), ([, command]) => command);
      return { page, commands: language === "console" ? typed.join("") : lines };
    }).filter(({ commands }) => !FILE_CONTENT.test(commands));
  });
}

/** @returns each hazard's advice, with the first line that needs it */
export function hazardsIn(commands: string): string[] {
  return HAZARDS.flatMap(({ pattern, isSafeInDoubleQuotes, advice }) => {
    const found = pattern.exec(masked(commands, isSafeInDoubleQuotes));
    if (found === null) return [];
    const line = commands.slice(commands.lastIndexOf("\n", found.index) + 1).split("\n")[0];
    return [`${advice}\n    ${line}`];
  });
}

const HERE_DOCUMENT = /(<<-?\s*(['"]?)(\w+)\2[^\n]*\n)(.*?^\3$)/gms;
const QUOTED_OR_COMMENT = /\\.|'[^']*'|"(?:\\.|[^"\\])*"|(?<=^|\s)#[^\n]*/gms;

/** Hides the text that the shell does not interpret, and keeps all positions. */
function masked(commands: string, hidesDoubleQuotes: boolean): string {
  return commands
    .replace(HERE_DOCUMENT, (_all, opening: string, quote: string, _end, body: string) =>
      quote === "" && !hidesDoubleQuotes ? opening + body.replace(/['"#!]/g, "_") : opening + hidden(body),
    )
    .replace(QUOTED_OR_COMMENT, (text) => {
      if (text.startsWith("#")) return "#".padEnd(text.length, "_");
      return text.startsWith('"') && !hidesDoubleQuotes ? text : hidden(text);
    });
}

/** A space becomes ␣, and any other character becomes _. */
function hidden(text: string): string {
  return text.replace(/[^ ]/g, "_").replaceAll(" ", "␣");
}
