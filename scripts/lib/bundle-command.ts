import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join, relative } from "node:path";
import type { Metafile, Plugin, PluginBuild } from "esbuild";
import { includedPackages } from "./included-packages.mjs";
import { manualDefinition } from "./repository.mjs";
import { root } from "./root.mjs";

const home = join(root, "packages", "isthmus");
/** Folders with files that the CLI reads with `readFileSync(new URL(PATH, import.meta.url))`. */
const FOLDERS = ["console", "src/convert"];

/**
 * The large packages that few users need. Each gets a bundle of its own, which the binary reads only when the
 * package is imported.
 */
const LIBRARIES = ["@aws-sdk/client-ec2", "@nats-io/transport-node", "pg"];

/**
 * Bundles the compiled CLI, its dependencies and its data files. Each bundle is one function, which
 * `binary-main.cjs` calls.
 * @param folder where to write the bundles
 * @returns the path of each of the `bundles` by name, and the third-party packages that are `included`
 */
export async function bundleCommand(folder: string) {
  const main = join(folder, "isthmus.js");
  const bundles: Record<string, string> = { isthmus: main };
  const inputs = await bundle(join(home, "bin", "isthmus.js"), main, [
    { name: "files", setup: includeFiles },
    { name: "libraries", setup: importFromAssets },
    { name: "user's module", setup: importFromDisk },
  ]);

  for (const name of LIBRARIES) {
    bundles[name] = join(folder, `${basename(name)}.js`);
    Object.assign(inputs, await bundle(name, bundles[name], []));
  }
  return { bundles, included: includedPackages({ inputs }, root) };
}

/** @returns esbuild's list of inputs */
async function bundle(entry: string, outfile: string, plugins: Plugin[]): Promise<Metafile["inputs"]> {
  // Imported late, because scripts import this file before they have installed the dependencies.
  const { build } = await import("esbuild");
  const { metafile, outputFiles } = await build({
    absWorkingDir: root,
    metafile: true,
    entryPoints: [entry],
    outfile,
    write: false,
    bundle: true,
    platform: "node",
    target: "node26",
    format: "cjs",
    // A script that is compiled from an asset cannot use `import()`.
    supported: { "dynamic-import": false },
    define: manualDefinition(),
    // Shortened names would need `keepNames`, which redefines the name of a closure each time one is created.
    minifyWhitespace: true,
    legalComments: "none",
    logLevel: "warning",
    // optional native addons
    external: ["bufferutil", "pg-native", "utf-8-validate"],
    plugins,
  });

  // V8 keeps a source in ASCII with one byte for each character. esbuild escapes all other characters, except
  // in regular expressions.
  const code = outputFiles[0]!.text.replace(/^#!.*/, "").replace(/[\u0080-\uffff]/g, escaped);
  writeFileSync(outfile, `(function (module, exports, require, runAsset, importModule) {${code}\n})`);
  return metafile.inputs;
}

function escaped(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
}

/** Replaces each of `LIBRARIES` with a module that runs the binary's asset of that name. */
function importFromAssets({ onLoad, onResolve }: PluginBuild): void {
  onResolve({ filter: new RegExp(`^(${LIBRARIES.join("|")})$`) }, ({ path }) => ({
    path,
    namespace: "asset",
  }));
  onLoad({ filter: /.*/, namespace: "asset" }, ({ path }) => ({
    contents: `module.exports = runAsset(${JSON.stringify(path)});`,
  }));
}

/** Lets the strategy `custom` load the user's module through the binary's main script. */
function importFromDisk({ onLoad }: PluginBuild): void {
  onLoad({ filter: /packages\/strategies\/dist\/custom\/module\.js$/ }, ({ path }) => ({
    contents: readFileSync(path, "utf8").replace("await import(", "await importModule("),
  }));
}

/**
 * Embeds the data files. Each module of the CLI gets a `program:/` URL, and a `readFileSync` that serves such
 * URLs from memory.
 */
function includeFiles({ onLoad, onResolve }: PluginBuild): void {
  const files: Record<string, string> = {};
  for (const folder of FOLDERS.filter((one) => existsSync(join(home, one))))
    for (const name of readdirSync(join(home, folder)).filter((one) => !/\.(d\.)?ts$|\.png$/.test(one)))
      files[`/${folder}/${name}`] = readFileSync(join(home, folder, name), "utf8");
  onLoad({ filter: /packages\/isthmus\/dist\/.*\.js$/ }, ({ path }) => {
    const contents = readFileSync(path, "utf8");
    if (!contents.includes("import.meta.url")) return undefined;
    return {
      contents: contents
        .replaceAll("import.meta.url", JSON.stringify(`program:/${relative(home, path)}`))
        .replace('from "node:fs"', 'from "program:fs"'),
    };
  });
  onResolve({ filter: /^program:fs$/ }, ({ path }) => ({ path, namespace: "program" }));
  onLoad({ filter: /.*/, namespace: "program" }, () => ({
    contents: `import { readFileSync as read } from "node:fs";
export * from "node:fs";
const files = ${JSON.stringify(files)};
export const readFileSync = (path, options) =>
  path instanceof URL && path.protocol === "program:" ? files[path.pathname] : read(path, options);`,
  }));
}
