import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { root } from "../support/pages.ts";

it("the watcher of docs/nodejs/call-nodejs.md finds Phoenix's packages, and rebuilds both bundles", async () => {
  const shop = mkdtempSync(join(tmpdir(), "isthmus-watcher-"));
  onTestFinished(() => rmSync(shop, { recursive: true }));
  const write = (path, text) => {
    mkdirSync(dirname(join(shop, path)), { recursive: true });
    writeFileSync(join(shop, path), text);
  };
  const read = (path) => readFileSync(join(shop, path), "utf8");
  const page = readFileSync(join(root, "docs/nodejs/call-nodejs.md"), "utf8");
  write("assets/watch.mjs", /\/\/ assets\/watch\.mjs\n(.*?)```/s.exec(page)[1]);
  write("deps/phoenix/index.js", 'console.log("from deps");');
  write("assets/js/cart.jsx", 'console.log("old cart");');
  write("assets/js/app.jsx", 'import "phoenix"; import "./cart.jsx";');
  write("assets/js/ssr.jsx", 'import "./cart.jsx";');
  symlinkSync(join(root, "node_modules"), join(shop, "assets/node_modules"));

  const watcher = spawn(process.execPath, ["watch.mjs"], { cwd: join(shop, "assets") });
  const exited = once(watcher, "exit");
  onTestFinished(() => void watcher.kill());
  await expect.poll(() => read("priv/static/assets/js/app.js")).toContain("from deps");
  write("assets/js/cart.jsx", 'console.log("the new cart");');
  await expect.poll(() => read("priv/static/assets/js/app.js")).toContain("the new cart");
  await expect.poll(() => read("priv/ssr/ssr.cjs")).toContain("the new cart");
  watcher.stdin.end();
  expect(await exited).toEqual([0, null]);
});
