// The codec as it is published: in a browser, in a small bundle, and next to a second copy of itself.
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import * as fc from "fast-check";
import { chromium } from "playwright-core";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import * as etf from "../src/index.ts";
import { corners, terms } from "./support/arbitraries.ts";

const root = fileURLToPath(new URL("../../..", import.meta.url));
const folder = mkdtempSync(join(tmpdir(), "isthmus-etf-"));
const node = (...args) => execFileSync(process.execPath, args, { cwd: folder, encoding: "utf8" });

beforeAll(() => {
  const source = `import { writePackage } from "${root}scripts/lib/write-package.mjs";
    for (const name of ["@isthmus/etf", "@isthmus/core"]) await writePackage({ name, folder: "${folder}/node_modules/" + name, alone: true });`;
  node("--input-type=module", "-e", source);
});
afterAll(() => rmSync(folder, { recursive: true }));

async function bundle(contents, platform) {
  const stdin = { contents, resolveDir: folder };
  const format = platform === "node" ? "esm" : "iife";
  const nodePaths = [join(root, "packages/etf/node_modules")];
  return (await build({ stdin, platform, format, nodePaths, bundle: true, minify: true, write: false }))
    .outputFiles[0].text;
}

it.each(["browser", "node"])("a bundle for the %s leaves out what it does not use", async (platform) => {
  const size = async (names) =>
    (await bundle(`import { ${names} } from "@isthmus/etf"; globalThis.used = [${names}];`, platform)).length;
  expect(await size("encode, decode")).toBeLessThan(58 * 1024);
  expect(await size("atom")).toBeLessThan(25_000);
});

it("copies of the package share their classes, even if a bundler has dropped parts of one", async () => {
  writeFileSync(
    join(folder, "small.mjs"),
    await bundle('export { atom, tuple } from "@isthmus/etf";', "node"),
  );
  const source = `import * as small from "./small.mjs"; import * as etf from "@isthmus/etf"; import * as core from "@isthmus/core";
    const term = etf.decode(etf.encode(small.tuple(core.atom("a"), "b")));
    console.log(term instanceof core.Tuple, term.elements[0] === small.atom("a"), Buffer.isBuffer(term.elements[1]));`;
  expect(node("--input-type=module", "-e", source)).toBe("true true true\n");
});

it("a browser project compiles without the types of Node.js", () => {
  const example = /```ts\n([\s\S]*?)```/.exec(
    readFileSync(new URL("../README.md", import.meta.url), "utf8"),
  )[1];
  writeFileSync(join(folder, "page.ts"), `${example}// @ts-expect-error\nbytes.readUInt8(0);\n`);
  const options = "--noEmit --strict --module preserve --target es2023 --customConditions browser page.ts";
  expect(node(join(root, "node_modules/typescript/lib/tsc.js"), ...options.split(" "))).toBe("");
});

it("in Chromium, gives the same results as in Node.js, as plain Uint8Arrays", async () => {
  const browser = await chromium.launch({
    executablePath: process.env["CHROMIUM"] ?? "/usr/bin/chromium",
    args: ["--disable-gpu", "--disable-background-networking", "--disable-sync"],
  });
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  const imports = 'import * as etf from "@isthmus/etf"; import { unzlibSync, zlibSync } from "fflate";';
  await page.addScriptTag({
    content: await bundle(`${imports} Object.assign(globalThis, { etf, unzlibSync, zlibSync });`, "browser"),
  });

  /** Runs in both runtimes. */
  const describe = (inputs, { decode, encode, inspectTerm } = globalThis.etf) =>
    inputs.map((hex) => {
      try {
        const term = decode(Uint8Array.from(hex.match(/../g), (digits) => Number.parseInt(digits, 16)));
        return [inspectTerm(term), encode(term).join(), encode(inspectTerm(term)).join()];
      } catch (error) {
        return error.code;
      }
    });
  const texts = ["\ufeffa", "grüße 😀", "é".repeat(200)].flatMap((text) => [text, etf.atom(text)]);
  const inputs = [
    ...(await fc.sample(terms(), { seed: 49, numRuns: 500 })),
    ...corners,
    ...texts,
    2n ** 3000n,
  ]
    .flatMap((term) => [etf.encode(term), etf.encode(term, { otpRelease: 25 })])
    .map((bytes) => bytes.toString("hex"));
  // A Latin-1 atom that Windows-1252 reads differently, an atom that is not UTF-8, and a truncated tuple.
  inputs.push("8373028081", "837701ff", "836802");
  expect(await page.evaluate(describe, inputs)).toEqual(describe(inputs, etf));

  const text = "abc".repeat(1000);
  const found = await page.evaluate(
    ([compressed, text]) => {
      const { decode, encode, parseTerm } = globalThis.etf;
      const codeOf = (run) => {
        try {
          return run();
        } catch (error) {
          return error.code;
        }
      };
      const [one, other] = [encode(parseTerm('<<"é">>')), encode(2)];
      const view = decode(one);
      const facts = [
        typeof Buffer,
        one.constructor.name,
        view.constructor.name,
        view.buffer === one.buffer,
        view.join(),
      ];
      structuredClone(one, { transfer: [one.buffer] });
      return {
        facts: [...facts, decode(other)],
        codes: [
          codeOf(() => decode(new Uint8Array(compressed))),
          codeOf(() => encode(text, { compressed: true })),
        ],
        inflated: new TextDecoder().decode(
          decode(new Uint8Array(compressed), { inflate: globalThis.unzlibSync }),
        ),
        deflated: [...encode(text, { compressed: true, deflate: globalThis.zlibSync })],
      };
    },
    [[...etf.encode(text, { compressed: true })], text],
  );
  expect(found).toMatchObject({
    facts: ["undefined", "Uint8Array", "Uint8Array", true, "233", 2],
    codes: ["ETF_ZLIB_MISSING", "ETF_ZLIB_MISSING"],
    inflated: text,
  });
  expect([found.deflated[1], `${etf.decode(Buffer.from(found.deflated))}`]).toEqual([80, text]);
});
