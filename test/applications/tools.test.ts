// Follows docs/nodejs/erlang-tools.md, and bundles each library where its optional packages are missing.
import { execFile } from "node:child_process";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { startBeam } from "../support/beam.ts";
import { startEpmd } from "../support/epmd.ts";
import { OwnedProcess } from "../support/owned-process.ts";
import { root } from "../support/pages.ts";

const PAGE = readFileSync(join(root, "docs/nodejs/erlang-tools.md"), "utf8");
const blocks = (language: string): string[] =>
  Array.from(PAGE.matchAll(new RegExp(`\`\`\`${language}\\n(.*?)\`\`\``, "gs")), ([, block]) => block);
const [ESM, COMMONJS] = blocks("sh");
const LIBRARIES = readdirSync(join(root, "packages")).filter((name) => name !== "isthmus");

let folder: string;
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), "isthmus-tools-"));
  for (const name of LIBRARIES) install(name);
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** Installs a library with its dependencies, but without its optional peers. */
function install(name: string): void {
  const source = join(root, "packages", name);
  const filter = (path: string): boolean => !/\.(map|ts)$/.test(path);
  for (const part of ["dist", "package.json"])
    cpSync(join(source, part), join(folder, "node_modules/@isthmus", name, part), {
      recursive: true,
      filter,
    });

  const { dependencies = {} } = JSON.parse(readFileSync(join(source, "package.json"), "utf8"));
  for (const other of Object.keys(dependencies)) {
    const target = join(folder, "node_modules", other);
    if (other.startsWith("@isthmus/") || existsSync(target)) continue;
    mkdirSync(dirname(target), { recursive: true });
    symlinkSync(realpathSync(join(source, "node_modules", other)), target);
  }
}

async function bundle(program: string, command: string): Promise<string> {
  writeFileSync(join(folder, "tool.mjs"), program);
  const script = command.replace("npx esbuild", '"$ESBUILD"');
  const env = { ...process.env, ESBUILD: join(root, "node_modules/.bin/esbuild") };
  await promisify(execFile)("sh", ["-c", script], { cwd: folder, env });
  return join(folder, /--outfile=(\S+)/.exec(command)![1]);
}

async function run(file: string, args: string[] = [], env = {}): Promise<string> {
  const { stdout } = await promisify(execFile)(process.execPath, [file, ...args], {
    env: { ...process.env, ...env },
  });
  return stdout;
}

it("the recipes make a tool that inspects a cluster, and leaves nothing behind", async () => {
  const epmd = await startEpmd();
  onTestFinished(() => epmd.stop());
  const [first, second] = await Promise.all(
    ["a@127.0.0.1", "b@127.0.0.1"].map((name) => startBeam({ name, cookie: "secret", epmdPort: epmd.port })),
  );
  for (const beam of [first, second]) onTestFinished(() => beam.stop());
  expect(await first.eval("net_adm:ping('b@127.0.0.1')")).toBe("pong");

  const tool = await bundle(blocks("js").join("\n"), ESM);
  const printed = await run(tool, ["a@127.0.0.1"], { COOKIE: "secret", ERL_EPMD_PORT: String(epmd.port) });
  expect(printed).toMatch(
    /^kernel [\d.]+\nbytes \d+\nlevel [a-z]+\nlargest process \d+\na@127.0.0.1 \d+\nb@127.0.0.1 \d+\n(scheduler \d+ \S+\n)+$/,
  );
  await expect.poll(() => first.eval("erlang:statistics(scheduler_wall_time)")).toBe("undefined");
});

it("the recipe's process outlives a node, and can start its helper there again", async () => {
  const epmd = await startEpmd();
  onTestFinished(() => epmd.stop());
  const start = () => startBeam({ name: "a@127.0.0.1", cookie: "secret", epmdPort: epmd.port });
  let beam = await start();
  onTestFinished(() => beam.stop());

  const recipe = blocks("js").at(-1)!.replace("await node.close();", "");
  const again = recipe.slice(recipe.indexOf("await node.processes.spawnOn"));
  const program = `${blocks("js")[0]}${recipe}
    await new Promise((resolve) => {
      process.once("SIGUSR2", resolve);
      setInterval(() => console.log("waiting"), 100);
    });
    ${again}
    process.exit(0);`;
  writeFileSync(join(folder, "again.mjs"), program);
  const env = { COOKIE: "secret", ERL_EPMD_PORT: String(epmd.port) };
  const tool = await OwnedProcess.start(
    "tool",
    process.execPath,
    [join(folder, "again.mjs"), "a@127.0.0.1"],
    env,
  );
  onTestFinished(() => tool.kill());
  await expect.poll(() => tool.output, { timeout: 30_000 }).toContain("waiting");

  await beam.stop();
  beam = await start();
  tool.signal("SIGUSR2");
  expect((await tool.exited).code, tool.output).toBe(0);
  // The BEAM lists its schedulers in no particular order.
  expect(tool.output).toMatch(/waiting\n(scheduler \d+ \S+\n)+$/);
});

it.each([
  ["ESM", ESM],
  ["CommonJS", COMMONJS],
])("every library loads in a bundle for %s", { tags: ["long"] }, async (_, command) => {
  const imports = LIBRARIES.map((name, i) => `import * as library${i} from "@isthmus/${name}";`);
  const program = `${imports.join("\n")}
    import { IsthmusError } from "@isthmus/core";
    import { discoverNodes } from "@isthmus/strategies";
    import { postgres } from "@isthmus/strategies/postgres";
    globalThis.libraries = [${LIBRARIES.map((_, i) => `library${i}`)}];
    console.log(new IsthmusError("A", "b").constructor.name);
    discoverNodes(postgres({ hostname: ${JSON.stringify(folder)}, username: "a", database: "b", channelName: "c" }), { self: "tool@127.0.0.1" })
      .catch((error) => console.log(error.message));`;
  expect(await run(await bundle(program, command))).toMatch(/^IsthmusError\n.*npm install pg/s);
});

it("a bundle includes the optional packages that are installed", { tags: ["long"] }, async () => {
  const optional = ["pg", "@aws-sdk/client-ec2", "@nats-io/transport-node"];
  for (const name of optional) {
    const home = join(folder, "node_modules", name);
    mkdirSync(home, { recursive: true });
    onTestFinished(() => rmSync(home, { recursive: true }));
    writeFileSync(join(home, "index.js"), `exports.origin = "the contents of ${name}";`);
  }

  const program =
    'export * as strategies from "@isthmus/strategies"; export * as trunk from "@isthmus/trunk";';
  const text = readFileSync(await bundle(program, COMMONJS), "utf8");
  expect(optional.filter((name) => text.includes(`the contents of ${name}`))).toEqual(optional);
});
