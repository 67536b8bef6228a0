import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { fileURLToPath, pathToFileURL } from "node:url";
import { build } from "esbuild";

const home = fileURLToPath(new URL("../../packages/isthmus", import.meta.url));

/**
 * Bundles the CLI from the current sources into one file, which needs no build and starts faster than the compiled packages.
 * @returns the path of the bundle
 */
export async function compileCommand(): Promise<string> {
  const { outputFiles } = await build({
    entryPoints: [`${home}/bin/isthmus.js`],
    bundle: true,
    write: false,
    format: "esm",
    platform: "node",
    target: "node20",
    conditions: ["@isthmus/source"],
    logLevel: "warning",
    external: ["@aws-sdk/client-ec2", "bufferutil", "nats", "pg", "pg-native", "utf-8-validate"],
    // Bundled CommonJS dependencies need `require`.
    banner: {
      js: 'import { createRequire } from "node:module"; const require = createRequire(import.meta.url);',
    },
    plugins: [
      {
        name: "sources",
        setup({ onLoad, onResolve }) {
          onResolve({ filter: /^\.\.\/dist\// }, () => ({ path: `${home}/src/cli/main.ts` }));
          onLoad({ filter: /packages\/isthmus\/src\/.*\.ts$/ }, ({ path }) => ({
            contents: readFileSync(path, "utf8").replaceAll(
              "import.meta.url",
              JSON.stringify(pathToFileURL(path).href),
            ),
            loader: "ts",
          }));
        },
      },
    ],
  });
  const file = `${home}/node_modules/.isthmus.mjs`;
  // Write and then rename, because other test files may be running the bundle.
  writeFileSync(`${file}.${process.pid}`, outputFiles[0]!.contents);
  renameSync(`${file}.${process.pid}`, file);
  return file;
}
