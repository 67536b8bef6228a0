import { readFileSync, rmSync, writeFileSync } from "node:fs";

// Runs the README's second example, which is itself a test.
const page = readFileSync(new URL("../../README.md", import.meta.url), "utf8");
const file = new URL(`documentation-example-${process.pid}.ts`, import.meta.url);
writeFileSync(file, [...page.matchAll(/```ts\n([\s\S]*?)```/g)][1]![1]!);
try {
  await import(/* @vite-ignore */ file.href);
} finally {
  rmSync(file);
}
