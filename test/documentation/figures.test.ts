import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { root } from "../support/pages.ts";

it.each(["bench/results.md", "docs/reference/performance.md"])(
  "every table in %s names its version and its machine",
  (page) => {
    // Each piece is a table and the text up to the next one.
    const [, ...tables] = readFileSync(join(root, page), "utf8").split(/\n\n(?=\|)/);
    expect(tables).not.toEqual([]);

    const unnamed = tables.filter(
      (text) => !/^This table shows Isthmus \d+\.\d+\.\d+ on \d+ cores/m.test(text),
    );
    expect(unnamed.map((text) => text.split("\n")[0])).toEqual([]);
  },
);
