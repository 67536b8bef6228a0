import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { fileURLToPath, pathToFileURL } from "node:url";
import { build } from "esbuild";
import { OPTIONAL } from "../../scripts/lib/optional-packages.mjs";

const home = fileURLToPath(new URL("../../packages/isthmus", import.meta.url));

/** The CLI as a checkout has it, which loads the compiled packages. */
export const unbundledCommand = `${home}/bin/isthmus.js`;

/** The CLI in one file, which starts in a third of the time. */
export const command = `${home}/node_modules/.isthmus.mjs`;

/** Makes {@link command} from the current sources. Vitest runs this once, before all tests. */
export async function bundleCommand(): Promise<void> {
  const { outputFiles } = await build({
    entryPoints: [unbundledCommand],
    bundle: true,
    write: false,
    format: "esm",
    platform: "node",
    target: "node26",
    conditions: ["@isthmus/source"],
    logLevel: "warning",
    external: OPTIONAL,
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
  // Write and then rename, because another run of the tests may be using the bundle.
  writeFileSync(`${command}.${process.pid}`, outputFiles[0]!.contents, { mode: 0o755 });
  renameSync(`${command}.${process.pid}`, command);
}
