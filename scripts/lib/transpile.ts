// Turns the packages into JavaScript without checking types, which is all that `npm start` needs.
//
// `tsc -b` decides by a package's build info whether the package is built. That file is removed before the
// first output is written, so the next `npm test` or `npm run pack` checks the package and writes all its
// files again.
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type TransformOptions, transform } from "esbuild";

const OPTIONS: TransformOptions = {
  loader: "ts",
  target: "es2025",
  tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: true, target: "es2025" } },
};
/** The extension of a relative import, in the one format that esbuild prints. */
const IMPORTED_TS = /(?<=(?:from |import |import\(\s*)"\.[^"]*\.)ts(?=")/g;

/**
 * Transpiles the source files that are newer than their output.
 * @param folders the packages
 * @throws esbuild's error for a file with a syntax error
 */
export async function transpile(folders: string[]): Promise<void> {
  const files = folders.flatMap((folder) =>
    readdirSync(join(folder, "src"), { recursive: true, encoding: "utf8" })
      .filter((name) => /(?<!\.d)\.ts$/.test(name))
      .map((name) => transpileFile(folder, name)),
  );
  await Promise.all(files);
}

async function transpileFile(folder: string, name: string): Promise<void> {
  const source = join(folder, "src", name);
  const output = join(folder, "dist", name.replace(/ts$/, "js"));
  if (changedAt(output) > changedAt(source)) return;
  const { code } = await transform(readFileSync(source, "utf8"), { ...OPTIONS, sourcefile: source });
  rmSync(join(folder, "dist", ".tsbuildinfo"), { force: true });
  mkdirSync(dirname(output), { recursive: true });
  // An interrupted start must not leave half a file that is newer than its source.
  writeFileSync(`${output}.part`, code.replace(IMPORTED_TS, "js"));
  renameSync(`${output}.part`, output);
}

function changedAt(file: string): number {
  return statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0;
}
