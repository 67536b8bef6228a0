// The page repeats the module's documentation for readers without IEx, so the two must agree.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { root } from "../support/pages.ts";

const source = readFileSync(join(root, "beam/lib/isthmus/pool.ex"), "utf8");
const page = readFileSync(join(root, "docs/reference/isthmus-pool.md"), "utf8");
const found = (text: string, pattern: RegExp) =>
  new Set(Array.from(text.matchAll(pattern), ([, one]) => one));

it("the reference lists each documented function of Isthmus.Pool, with its default timeout", () => {
  expect(found(page, /^\| `([\w!]+)\(/gm)).toEqual(found(source, /^ {2}@spec ([\w!]+)\(.*\n {2}def /gm));
  const withDefault = /([\w!]+\([^()]* \\\\ [\d_]+\))/g;
  expect(found(page, withDefault)).toEqual(found(source, withDefault));
});

it("the reference has the module's events, measurements and outcomes", () => {
  const events = /\| (`\[:isthmus.*?\| .*?) \|/g;
  expect(found(page, events)).toEqual(found(source, events));
  expect(page).toContain(/The outcome is .*?\./.exec(source)![0]);
});
