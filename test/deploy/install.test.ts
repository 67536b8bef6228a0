// The commands of docs/install.md, each in a new project, with the package managers that people have.
import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, it } from "vitest";
import { build, tsc } from "../../scripts/lib/ensure-workspace.mjs";
import { readManifest } from "../../scripts/lib/manifest.mjs";
import { packAll } from "../../scripts/lib/pack.mjs";
import { root } from "../../scripts/lib/root.mjs";
import { isNightly } from "../support/nightly.ts";

const COMPILING_MS = 900_000;
/** By their packages on npm. */
const MANAGERS = {
  "npm 10": "npm@10",
  "pnpm 10": "pnpm@10",
  "yarn 1": "yarn@1",
  "yarn 4": "@yarnpkg/cli-dist@4",
};
type Manager = keyof typeof MANAGERS;

const page = readFileSync(join(root, "docs/install.md"), "utf8");
const { version } = readManifest(root);
let folder: string;
let registry: string;

const home = (manager: Manager): string => join(folder, manager.replace(" ", "-"));

async function sh(line: string, cwd: string, manager?: Manager): Promise<string> {
  const ours =
    /^(npm_(package|lifecycle|command|execpath|config_(local_prefix|engine_strict|user_agent))|INIT_CWD$|NODE_ENV$)/;
  const env = {
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !ours.test(name))),
    ...(manager && { PATH: `${home(manager)}/node_modules/.bin:${process.env["PATH"]}` }),
    ...{
      npm_config_prefer_offline: "true",
      npm_config_audit: "false",
      npm_config_prefix: `${folder}/global`,
    },
    // Yarn 4 reads no settings of npm
    ...(manager === "yarn 4" && {
      YARN_NPM_REGISTRY_SERVER: registry,
      YARN_UNSAFE_HTTP_WHITELIST: new URL(registry).hostname,
      YARN_ENABLE_IMMUTABLE_INSTALLS: "false",
      YARN_ENABLE_TELEMETRY: "0",
    }),
  };
  const { stdout } = await promisify(execFile)("sh", ["-ec", line], { cwd, env }).catch((error) => {
    throw new Error(`${line}\n${error.stdout}${error.stderr}`);
  });
  return stdout.trim();
}

/** Runs a line of the page in a project, which is new unless it is given. */
async function follow(manager: Manager, line: string, project = mkdtempSync(join(folder, "app-"))) {
  expect(page).toContain(`\n${line}\n`);
  await sh(`test -f package.json || echo '{ "name": "app", "type": "module" }' > package.json`, project);
  await sh(line.replace(/(~|\$HOME)\//, `${folder}/`), project, manager);
  return project;
}

/** A client calls a node. The cookie is an object of a third package. */
function call(client: string): string {
  return `import { connect } from "${client}";
import { startNode } from "isthmus/core";
import { Cookie } from "isthmus/dist-handshake";
import { staticResolver } from "isthmus/epmd-client";
import { atom } from "isthmus/etf";
const cookie = Cookie.of("biscuit");
const name = "shop@127.0.0.1";
const shop = await startNode({ name, cookie, listen: { host: "127.0.0.1" }, epmd: false });
shop.serve("echo", { call: (request) => String(request === atom("sent")) });
const resolver = staticResolver({ [name]: { host: "127.0.0.1", port: Number(shop.port) } });
const client = await connect(name, { cookie, resolver });
console.log(String(await client.server("echo").call(atom("sent"))));
await client.close();
await shop.close();
`;
}

async function expectWorking(manager: Manager, project: string, client = "isthmus/client"): Promise<void> {
  writeFileSync(join(project, "call.js"), call(client));
  // Yarn 4 makes no node_modules
  const [node, exec] = manager === "yarn 4" ? ["yarn node", "yarn run"] : ["node", "npx --no-install"];
  expect(await sh(`${node} call.js`, project, manager)).toBe("true");
  expect(await sh(`${exec} isthmus --version`, project, manager)).toBe(version);
}

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "isthmus-install-"));
  registry = await sh("npm config get registry", folder);
  for (const [manager, name] of Object.entries(MANAGERS))
    await sh(`npm install --prefix ${home(manager as Manager)} ${name}`, folder);
  // a repository of the files as they are now
  const git = `git -c user.name=test -c user.email=test@example.invalid --work-tree=${root}`;
  await sh(`git init -q isthmus && cd isthmus && ${git} add -A && ${git} commit -qm all`, folder);
  expect(await build()).toBe(true);
  mkdirSync(join(folder, "isthmus/packed"));
  await packAll(join(folder, "isthmus/packed"));
}, COMPILING_MS);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

it.each([
  ["npm 10", "npm install"],
  ["pnpm 10", "pnpm add"],
  ["yarn 1", "yarn add"],
  ["yarn 4", "yarn add"],
] as const)("%s installs the one file, with the command and all libraries", async (manager, add) => {
  await expectWorking(manager, await follow(manager, `${add} ~/isthmus/packed/alone/isthmus.tgz`));
});

it("the client installs by itself, and takes cookies and terms of another copy; both have their types", async () => {
  const project = await follow("npm 10", "npm install ~/isthmus/packed/alone/isthmus-client.tgz");
  const names = `node -p "Object.keys(require('@isthmus/client'))"`;
  expect(await sh(names, project)).toContain("connect");
  await follow("npm 10", "npm install ~/isthmus/packed/alone/isthmus.tgz", project);
  await expectWorking("npm 10", project, "@isthmus/client");

  const wrong = `import * as alone from "@isthmus/client";\n// @ts-expect-error\nalone.connect(7);\n// @ts-expect-error\nconnect(7);\n`;
  writeFileSync(join(project, "typed.ts"), call("isthmus/client") + wrong);
  const options = `--noEmit --strict --module nodenext --types node --typeRoots ${root}/node_modules/@types`;
  await sh(`node ${tsc().join(" ")} ${options} typed.ts`, project);
});

it("npm installs the command for all projects", async () => {
  await follow("npm 10", "npm install --global ~/isthmus/packed/alone/isthmus.tgz");
  expect(await sh("global/bin/isthmus --version", folder)).toBe(version);
});

it.each([["npm 10", "npm install"] as const, ...(isNightly ? [["yarn 1", "yarn add"] as const] : [])])(
  "%s installs it from git",
  async (manager, add) => {
    await expectWorking(manager, await follow(manager, `${add} git+file://$HOME/isthmus`));
  },
  COMPILING_MS,
);

if (isNightly)
  it(
    "a clone can be packed as it is; after `npm install` in it, its tests run",
    async () => {
      await sh(
        "git clone -q isthmus clone && cd clone && npm run pack && test -s packed/alone/isthmus.tgz",
        folder,
      );
      const tests = "npm test -- --unit packages/wire/test/node-name.test.ts";
      await sh(
        `cd clone && git clean -qdfx -e dist -e '*.tsbuildinfo' && npm install && ${tests}`,
        folder,
        "npm 10",
      );
    },
    COMPILING_MS,
  );
