import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { isAbsolute, join, resolve, sep } from "node:path";
import { pathToFileURL } from "node:url";
import { compiledFile, entriesOf, folderOf, readManifest, withDependencies } from "./manifest.mjs";
import { pathFrom, root, withSlashes } from "./root.mjs";

/**
 * The libraries that recognise their objects with `instanceof`, and so must share their classes. The other
 * libraries use plain objects. They are left out, because sharing a library loads all its entry points,
 * including those that need optional packages.
 */
const SHARED = ["client", "core", "dist-handshake", "wire"].map(folderOf);
/** `instanceof` recognises our errors from any copy, so the codec can import them without all of `wire`. */
const ERRORS = compiledFile("@isthmus/wire/errors/internal");
/**
 * The codec is shared module by module, so that an application's bundler can drop the modules that it does
 * not use. Only the modules that define classes or keep state on terms need sharing.
 */
const CODEC = join(folderOf("@isthmus/etf"), "dist");
const hasIdentity = (path) =>
  /\/(terms\/.*|name-hash)\.js$/.test(withSlashes(path)) ||
  /^export class /m.test(readFileSync(path, "utf8"));

/**
 * An esbuild plugin that makes the copies of a library in one program share their classes and module state.
 * Copies arise because each self-contained package includes the libraries it needs, and because bundlers
 * duplicate packages. The first copy that is loaded stores its exports on `globalThis`, under a hash of its
 * code, and every identical copy exports those instead of its own.
 *
 * esbuild prints the names of our generated modules into the bundles. So they are paths from the root of the
 * workspace, which are the same on every machine.
 * @param alone whether to include our other packages in the bundle instead of importing them
 */
export function shareClasses({ alone }) {
  const setup = ({ onLoad, onResolve, resolve: resolveFile }) => {
    // Imports from outside a library get the shared copy. Imports within the library are left alone.
    const shared = (path, importer = "") => {
      const home = SHARED.find((one) => path.startsWith(one + sep));
      return home === undefined || path === ERRORS || importer.startsWith(home + sep)
        ? undefined
        : { path: pathFrom(root, path), namespace: "shared", pluginData: home };
    };
    // Only esbuild's own resolver reads `sideEffects`. If a file were resolved both with and without it, the
    // first would win, and a chunk's name would differ from one build to the next.
    onResolve({ filter: /^@isthmus\// }, ({ path, importer, kind, resolveDir }) => {
      if (!alone) return { path, external: true };
      const file = compiledFile(path);
      return shared(file, importer) ?? resolveFile(file, { kind, resolveDir });
    });
    onResolve({ filter: /^[^.]/ }, ({ path, kind }) =>
      kind === "entry-point" && isAbsolute(path) ? shared(path) : undefined,
    );
    onResolve({ filter: /^\./, namespace: "file" }, ({ path, resolveDir }) => {
      const file = resolve(resolveDir, path);
      const isShared = file.startsWith(CODEC) && hasIdentity(file);
      return isShared ? { path: pathFrom(root, file), namespace: "module" } : undefined;
    });
    onResolve({ filter: /^copy of / }, ({ path, pluginData }) => ({ path, namespace: "copy", pluginData }));

    onLoad({ filter: /.*/, namespace: "shared" }, async ({ path: name, pluginData: home }) => {
      const path = join(root, name);
      const names = Object.keys(await import(pathToFileURL(path).href));
      const contents = `import { copy } from "copy of ${pathFrom(root, home)}";
export const { ${names.join(", ")} } = copy[${JSON.stringify(`/${pathFrom(home, path)}`)}];`;
      return { contents, pluginData: home };
    });
    let codecHash;
    onLoad({ filter: /.*/, namespace: "module" }, async ({ path: name }) => {
      const path = join(root, name);
      codecHash ??= hashOf("@isthmus/etf");
      const key = JSON.stringify(`@isthmus/etf ${codecHash} /${pathFrom(CODEC, path)}`);
      const names = Object.keys(await import(pathToFileURL(path).href));
      const own = names.map((name) => `${name}: own.${name}`).join(", ");
      const contents = `import * as own from ${JSON.stringify(path)};
const copy = /* @__PURE__ */ (() => (globalThis[Symbol.for(${key})] ??= { ${own} }))();
${names.map((name) => `export const ${name} = /* @__PURE__ */ (() => copy.${name})();`).join("\n")}`;
      return { contents, resolveDir: CODEC };
    });
    onLoad({ filter: /.*/, namespace: "copy" }, ({ pluginData: home }) => {
      const manifest = readManifest(home);
      const key = `${manifest.name} ${manifest.version} ${hashOf(manifest.name)}`;
      const files = entriesOf(manifest).map(({ file }) => file);
      const imports = files.map((file, at) => `import * as e${at} from ${JSON.stringify(join(home, file))};`);
      const members = files.map((file, at) => `${JSON.stringify(`/${file}`)}: e${at}`);
      const contents = `${imports.join("\n")}
export const copy = (globalThis[Symbol.for(${JSON.stringify(key)})] ??= { ${members.join(", ")} });`;
      return { contents, resolveDir: home };
    });
  };
  return { name: "shared classes", setup };
}

/**
 * Hashes a library's compiled code. The hash covers our packages that it depends on, because its classes
 * refer to theirs.
 */
function hashOf(name) {
  const hash = createHash("sha256");
  for (const one of withDependencies(name)) {
    const dist = join(folderOf(one), "dist");
    for (const file of readdirSync(dist, { recursive: true }).map(withSlashes).sort())
      if (file.endsWith(".js")) hash.update(readFileSync(join(dist, file)));
  }
  return hash.digest("hex").slice(0, 16);
}
