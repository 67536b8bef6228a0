// The formatter leaves comments alone, so this test keeps them within its width.
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { root } from "../support/pages.ts";

const WIDTH = JSON.parse(readFileSync(join(root, "biome.json"), "utf8")).formatter.lineWidth;
const COMMENT = /^\s*(\/\/|\/\*|\* )/;
/** Tables, indented examples and the linter's directives cannot be wrapped. */
const UNWRAPPABLE = /^\s*(\/\/|\*) (\|| {2}|biome-ignore)/;

it("no comment is wider than the code", () => {
  const patterns = ["*.ts", "*.js", "*.mjs", ":!test/vectors"];
  const files = execFileSync("git", ["ls-files", ...patterns], { cwd: root, encoding: "utf8" }).split("\n");
  expect(files.length).toBeGreaterThan(1000);

  const tooWide = files.filter(Boolean).flatMap((file) =>
    readFileSync(join(root, file), "utf8")
      .split("\n")
      .flatMap((line, i) =>
        line.length > WIDTH && COMMENT.test(line) && !UNWRAPPABLE.test(line) ? `${file}:${i + 1}` : [],
      ),
  );
  expect(tooWide).toEqual([]);
});
