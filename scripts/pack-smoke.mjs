// Smoke test of the packed packages. It installs the tarballs with npm in a temporary project, imports and
// requires each entry point, and runs the CLI. It also tries other runtimes, other TypeScript versions, Jest
// and a bundler.
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { build, ensureInstalled } from "./lib/ensure-workspace.mjs";
import { entriesOf } from "./lib/manifest.mjs";
import { packAll } from "./lib/pack.ts";
import { root } from "./lib/root.mjs";
import { main, run, StepFailed, secondsSince } from "./lib/run.mjs";

/** The other runtimes to try, each as its npm package, version and arguments. */
const runtimes = [
  ["node", "26.0.0"], // the oldest in `engines`
  ["bun", 1],
  ["deno", 2, "run", "--allow-all"],
];
/**
 * Releases of TypeScript that compile a program with `module: commonjs`. In that mode, the first one ignores
 * `exports`.
 */
const compilers = ["5.9.3", "6.0.3", "7.1.2"];
const tools = ["jest@30", "ts-jest@29", "esbuild@0.28", "@types/node@26"];

await main(async () => {
  const started = performance.now();
  await ensureInstalled();
  if (!(await build())) throw new StepFailed("The packages do not compile.");
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "isthmus-packed-")));
  try {
    const packages = await packAll(folder);
    await install(folder, packages);
    const problems = packages.flatMap((one) => missingFiles(folder, one));
    for (const one of packages) problems.push(...(await irregularEntries(one)));
    problems.push(...(await loadAll(folder, packages)), ...(await runCommands(folder, packages)));
    for (const runtime of runtimes) problems.push(...(await runOn(runtime, folder, packages)));
    problems.push(...(await useTools(folder, packages)));
    for (const problem of problems) console.log(`packed packages: ${problem}`);
    const outcome =
      problems.length === 0 ? "can be imported, required and run" : `${problems.length} problems`;
    const also = runtimes.map(([name, release]) => `${name} ${release}`).join(", ");
    console.log(
      `Packed packages: ${packages.length} installed, ${outcome}, also on ${also}, ${secondsSince(started)}`,
    );
    return problems.length === 0 ? 0 : 1;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});

// The overrides make every @isthmus dependency come from its tarball. Optional peer dependencies are
// installed too, because some entry points need them.
async function install(folder, packages) {
  const dependencies = Object.assign({}, ...packages.map(({ manifest }) => manifest.peerDependencies));
  const overrides = {};
  for (const { name, tarball } of packages) {
    dependencies[name] = `file:${tarball}`;
    overrides[name] = `$${name}`;
  }
  const manifest = { name: "smoke-test", private: true, dependencies, overrides };
  mkdirSync(join(folder, "app"));
  writeFileSync(join(folder, "app", "package.json"), JSON.stringify(manifest));
  const args = [
    "install",
    "--prefer-offline",
    "--ignore-scripts",
    "--no-audit",
    "--no-fund",
    "--loglevel=error",
  ];
  await must("npm", args, { cwd: join(folder, "app"), env: cleanEnvironment() });
}

/** Reports the files that package.json refers to but that are missing from the tarball. */
function missingFiles(folder, { name, source, manifest }) {
  const installed = join(folder, "app", "node_modules", name);
  const named = [
    ...targets(manifest.exports),
    "LICENSE",
    ...(manifest.bin === undefined ? [] : ["THIRD-PARTY-LICENSES"]),
    ...Object.values(manifest.bin ?? {}).filter(isWritten(source)),
  ];
  return named
    .filter((path) => !path.includes("*"))
    .filter((path) => !existsSync(join(installed, path)))
    .map((path) => `${name} names ${path}, which its tarball does not have`);
}

/**
 * The public registry is reported to refuse a tarball that has entries for folders, although other registries
 * accept it.
 */
async function irregularEntries({ name, tarball }) {
  const { output } = await run("tar", ["-tvzf", tarball], { quiet: true });
  return (output.match(/^[^-\n].*/gm) ?? []).map(
    (line) => `${name} has an entry that is not a file: ${line}`,
  );
}

function targets(value) {
  return typeof value === "string" ? [value] : Object.values(value ?? {}).flatMap(targets);
}

function isWritten(source) {
  return (path) => existsSync(join(source, path));
}

async function loadAll(folder, packages) {
  const problems = [];
  const entries = importable(packages);
  const app = join(folder, "app");
  writeFileSync(
    join(app, "import.mjs"),
    "console.log(Object.keys(await import(process.argv[2])).sort().join());",
  );
  writeFileSync(
    join(app, "require.cjs"),
    "console.log(Object.keys(require(process.argv[2])).sort().join());",
  );
  for (const entry of entries) {
    const imported = await runIn(app, process.execPath, ["import.mjs", entry]);
    const required = await runIn(app, process.execPath, ["require.cjs", entry]);
    if (imported.status !== 0) problems.push(`import "${entry}" failed:\n${imported.output}`);
    if (required.status !== 0) problems.push(`require("${entry}") failed:\n${required.output}`);
    if (imported.status !== 0 || required.status !== 0) continue;
    if (names(imported) !== names(required))
      problems.push(`import and require of "${entry}" give different names`);
    if (names(imported) === "") console.log(`packed packages: "${entry}" exports nothing`);
  }
  return problems;
}

function names({ stdout }) {
  return stdout
    .trim()
    .split(",")
    .filter((name) => name !== "module.exports" && name !== "__esModule")
    .join();
}

async function runCommands(folder, packages) {
  const problems = [];
  for (const { name, source, manifest } of packages) {
    for (const [command, path] of Object.entries(manifest.bin ?? {})) {
      if (!isWritten(source)(path)) {
        console.log(`packed packages: ${name} has no ${path} yet, so ${command} was not run`);
        continue;
      }
      const { status, stdout, output } = await runIn(join(folder, "app"), "npx", [
        "--no-install",
        command,
        "--version",
      ]);
      if (status !== 0 || stdout.trim() !== manifest.version) {
        problems.push(`npx ${command} --version ended with status ${status} and printed:\n${output}`);
      }
    }
  }
  return problems;
}

/** Imports every entry point on another runtime, and makes a call between two Isthmus nodes there. */
async function runOn([name, release, ...leading], folder, packages) {
  const home = join(folder, `${name}-${release}`);
  await installIn(home, [`${name}@${release}`]);
  const app = join(folder, "app");
  writeFileSync(
    join(app, "everything.mjs"),
    `const [runtime, ...entries] = process.argv.slice(2);
for (const entry of entries) await import(entry);
import { connect } from "@isthmus/client";
import { startNode } from "@isthmus/core";
import { staticResolver } from "@isthmus/epmd-client";
const one = { name: "one@127.0.0.1", cookie: "c", listen: { host: "127.0.0.1" }, epmd: false };
const first = await startNode(one);
first.serve("adder", { call: (numbers) => numbers[0] + numbers[1] });
const resolver = staticResolver({ [one.name]: { host: "127.0.0.1", port: first.port } });
const client = await connect(one.name, { cookie: one.cookie, resolver });
const sum = await client.server("adder").call([40, 2]);
await client.close();
await first.close();
import { startWebSocketListener, TrunkAcceptor, webSocket } from "@isthmus/trunk";
const listener = await startWebSocketListener({ acceptor: new TrunkAcceptor({ site: "south" }), host: "127.0.0.1" });
const wire = await webSocket({ url: \`ws://127.0.0.1:\${listener.port}/trunk\` })(AbortSignal.timeout(20_000));
wire.close();
await listener.close();
console.log(process.versions[runtime], sum);
`,
  );
  const program = join(home, "node_modules", ".bin", name);
  const args = [...leading, "everything.mjs", name, ...importable(packages)];
  const { status, stdout, output } = await runIn(app, program, args);
  if (status === 0 && stdout.startsWith(`${release}`) && stdout.endsWith(" 42\n")) return [];
  return [`on ${name} ${release} the packages ended with status ${status} and printed:\n${output}`];
}

/**
 * Compiles a program as CommonJS, tests it with Jest as docs/nodejs/frameworks.md says, and bundles the CLI
 * into one file.
 */
async function useTools(folder, packages) {
  const app = join(folder, "app");
  const home = join(folder, "tools");
  const aliases = compilers.slice(1).map((version) => `typescript-${version}@npm:typescript@${version}`);
  await installIn(home, [...tools, `typescript@${compilers[0]}`, ...aliases]);
  const tool = (...path) => join(home, "node_modules", ...path);
  const problems = [];
  const check = async (what, args, program = process.execPath) => {
    const { status, stdout, output } = await runIn(app, program, args);
    if (status !== 0) problems.push(`${what} ended with status ${status} and printed:\n${output}`);
    return stdout.trim();
  };

  for (const [index, version] of compilers.entries()) {
    const entries = importable(packages).filter((entry) => index > 0 || !entry.endsWith("/internal"));
    const imports = entries.map((entry, at) => `import * as e${at} from "${entry}";\nvoid e${at};\n`);
    writeFileSync(join(app, "program.ts"), imports.join(""));
    const typescript = tool(index === 0 ? "typescript" : `typescript-${version}`, "bin", "tsc");
    const options = "--noEmit --strict --target es2022 --module commonjs --types node".split(" ");
    await check(`TypeScript ${version}`, [
      typescript,
      ...options,
      "--typeRoots",
      tool("@types"),
      "program.ts",
    ]);
  }

  const guide = readFileSync(join(root, "docs", "nodejs", "frameworks.md"), "utf8");
  const config = JSON.parse(/```json\n(\{\s*"transform"[\s\S]*?)```/.exec(guide)[1]);
  const preset = JSON.stringify(config).replaceAll('"ts-jest"', JSON.stringify(tool("ts-jest")));
  writeFileSync(join(app, "jest.config.json"), preset);
  // Jest runs tests in a separate realm, where promises and objects from Node.js fail `instanceof` checks.
  const call = `const { setTimeout } = require("node:timers/promises");
const { connect } = require("@isthmus/client");
const { TestCluster } = require("@isthmus/core/testing");
module.exports = async () => {
  const cluster = new TestCluster();
  const shop = await cluster.start("shop1");
  shop.serve("MyApp.Orders", { call: (request) => setTimeout(1, request) });
  const { cookie, resolver } = cluster.options;
  const client = await connect(shop.name, { cookie, resolver });
  const value = structuredClone({ at: new Date(7), tags: new Set(["a"]) });
  const [, { at, tags }] = await client.server("MyApp.Orders").call("put", value);
  await client.close();
  await cluster.close();
  return [at.getTime(), ...tags].join();
};`;
  writeFileSync(join(app, "call.cjs"), call);
  const test = `const call = require("./call.cjs");
require("isthmus/client");
require("isthmus/bridge");
test("a call", async () => expect(await call()).toBe("7,a"), 60_000);`;
  writeFileSync(join(app, "program.test.js"), test);
  // These timers are already fake when the packages are loaded, as with `fakeTimers.enableGlobally`.
  writeFileSync(join(app, "fake-timers.test.js"), `jest.useFakeTimers();\n${test}`);
  await check("Jest", [tool("jest", "bin", "jest.js")]);

  writeFileSync(join(app, "program.ts"), 'import call from "./call.cjs";\nvoid call().then(console.log);\n');
  const options = ["--bundle", "--platform=node", "--log-level=error"];
  const program = join(folder, "program.cjs");
  await check("esbuild", ["program.ts", ...options, `--outfile=${program}`], tool(".bin", "esbuild"));
  if ((await check("the bundled program", [program])) !== "7,a")
    problems.push("the bundled program does not print the answer to its call");
  const command = join(app, "node_modules", "isthmus");
  const outfile = join(folder, "isthmus.cjs");
  const bundle = [join(command, "bin", "isthmus.js"), ...options];
  // optional packages, which a user may not have
  const external = ["pg", "@nats-io/transport-node", "@aws-sdk/client-ec2"].map(
    (name) => `--external:${name}`,
  );
  await check("esbuild", [...bundle, ...external, `--outfile=${outfile}`], tool(".bin", "esbuild"));
  const { version } = packages.find(({ name }) => name === "isthmus").manifest;
  if ((await check("the bundled command", [outfile, "--version"])) !== version)
    problems.push("the bundled command does not print its version");
  return problems;
}

async function installIn(home, names) {
  mkdirSync(home);
  const args = ["install", "--prefix", home, "--no-audit", "--no-fund", "--loglevel=error", ...names];
  await must("npm", args, { cwd: home, env: cleanEnvironment() });
}

/** All entry points, including the libraries that `isthmus` re-exports, such as `isthmus/core`. */
function importable(packages) {
  const entries = packages.flatMap(({ manifest }) => entriesOf(manifest)).map(({ name }) => name);
  const libraries = entries.filter((one) => /^@isthmus\/(?!.*\/internal$)/.test(one));
  return [...entries, ...libraries.map((one) => one.slice(1))];
}

function runIn(cwd, command, args) {
  return run(command, args, { cwd, env: cleanEnvironment(), quiet: true });
}

async function must(command, args, options) {
  const { status, output } = await run(command, args, { ...options, quiet: true });
  if (status === 0) return;
  throw new StepFailed(
    `packed packages: ${command} ${args.join(" ")} ended with status ${status}\n${output}`,
  );
}

// The variables that npm set for this workspace must not affect npm in another folder.
function cleanEnvironment() {
  const ours =
    /^(npm_(package|lifecycle|command|config_local_prefix|config_engine_strict)|INIT_CWD$|NODE_ENV$)/;
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !ours.test(name)));
}
