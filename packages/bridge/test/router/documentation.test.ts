import { readFileSync, rmSync, writeFileSync } from "node:fs";

// Runs the README's last example, which is itself a test.
const page = readFileSync(new URL("../../README.md", import.meta.url), "utf8");
const file = new URL(`documentation-example-${process.pid}.ts`, import.meta.url);
writeFileSync(file, /```ts\n([\s\S]*?)```/.exec(page)![1]!);
try {
  await import(/* @vite-ignore */ file.href);
} finally {
  rmSync(file);
}
