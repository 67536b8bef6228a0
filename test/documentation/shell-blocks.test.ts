// test/deploy/paste.test.ts checks these rules against the real shells.
import { expect, it } from "vitest";
import { HAZARDS, hazardsIn, shellBlocks } from "../support/shell-blocks.ts";

it("every shell block can be pasted into bash and into a plain zsh", () => {
  const blocks = shellBlocks();
  expect(blocks.length).toBeGreaterThan(50);
  expect(blocks.flatMap(({ page, commands }) => hazardsIn(commands).map((one) => `${page}: ${one}`))).toEqual(
    [],
  );
});

it.each(HAZARDS)("finds the hazard in: $example", ({ example, advice }) => {
  expect(hazardsIn(`true\n${example}\n`)).toEqual([`${advice}\n    ${example}`]);
});

it.each([
  "echo 'one # two!' \"three # [four]?\" a#b \\* $? $! $#",
  "chown isthmus /etc/isthmus/*.cookie",
  "[ -f one ] && ! false",
  "cat > file <<'EOF'\n# it's a comment! [1]\nEOF",
  "curl http://$host:9479/status",
])("allows: %s", (commands) => {
  expect(hazardsIn(commands)).toEqual([]);
});
