// What a person sees without scrolling, in a browser and in a terminal.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { stripVTControlCharacters } from "node:util";
import { type Browser, chromium, type Page } from "playwright-core";
import { command } from "../support/bridge-command.ts";

export const LAPTOP = { width: 1280, height: 800 };
export const PHONE = { width: 375, height: 812 };
export const COLUMNS = 80;
export const ROWS = 24;
const CLEAR = "\u001b[H\u001b[2J";

export function launchBrowser(): Promise<Browser> {
  return chromium.launch({
    executablePath: process.env["CHROMIUM"] ?? "/usr/bin/chromium",
    args: ["--disable-gpu", "--disable-quic", "--disable-background-networking", "--disable-sync"],
  });
}

/** The text of the elements that are wholly on the screen. */
export function firstScreen(page: Page): Promise<string> {
  return page.evaluate(`[...document.querySelectorAll("body *")]
    .filter((one) => one.checkVisibility() && one.getBoundingClientRect().bottom <= innerHeight)
    .flatMap((one) => [...one.childNodes].filter((child) => child instanceof Text).map((child) => child.data))
    .join(" ")`);
}

/** What axe-core finds wrong with the page. */
export async function violations(page: Page): Promise<string[]> {
  await page.evaluate(readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8"));
  return page.evaluate(`axe.run().then(({ violations }) =>
    violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => id + ": " + html)))`);
}

/** Runs the CLI in a terminal of 80 by 24. @param script a shell script in which `%` stands for the CLI */
export function inTerminal(args: readonly string[], script = "exec %") {
  const words = [process.execPath, command, ...args].map((word) => `'${word}'`).join(" ");
  const line = `stty cols ${COLUMNS} rows ${ROWS}; ${script.replace("%", words)}`;
  const child = spawn("script", ["-qefc", line, "/dev/null"]);
  let output = "";
  child.stdout.setEncoding("utf8").on("data", (text: string) => {
    output = (output + text).split(CLEAR).at(-1)!;
  });
  return {
    ended: once(child, "close").then(([status]) => status),
    type: (keys: string) => child.stdin.write(keys),
    kill: () => child.kill(),
    /** The rows that were filled since the screen was last cleared. A long line takes several. */
    rows: (): string[] =>
      stripVTControlCharacters(output)
        .trimEnd()
        .split(/\r*\n/)
        .flatMap((line) => line.match(new RegExp(`.{1,${COLUMNS}}`, "g")) ?? [""]),
  };
}
