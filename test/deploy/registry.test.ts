// `npm start` installs with pnpm, and must reach the registry in the same way as `npm install` would.
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from "node:fs";
import * as http from "node:http";
import * as https from "node:https";
import { type AddressInfo, connect } from "node:net";
import { delimiter, dirname, join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { readManifest } from "../../scripts/lib/manifest.mjs";
import { root } from "../../scripts/lib/root.mjs";
import { Certificates } from "../support/certificates.ts";

const run = promisify(execFile);
const { packageManager } = readManifest(root);
const TOKEN = "token-of-the-mock";
const TARBALL = "/greeting/-/greeting-1.0.0.tgz";

const made = new Certificates();
afterAll(() => made.remove());
const ca = made.authority("company");
const identity = made.certificate("registry", ca, "IP:127.0.0.1");

let pnpmFolder: string;
let tarball: Buffer;
let integrity: string;
beforeAll(async () => {
  // With the right pnpm in PATH, the mocks need not serve it.
  const find = ["--yes", "--prefer-offline", `--package=${packageManager}`, "-c", "command -v pnpm"];
  pnpmFolder = dirname((await run("npx", find, { cwd: made.folder })).stdout.trim());

  mkdirSync(join(made.folder, "package"));
  made.file("package/package.json", '{ "name": "greeting", "version": "1.0.0" }');
  await run("tar", ["-czf", "greeting.tgz", "package"], { cwd: made.folder });
  tarball = readFileSync(join(made.folder, "greeting.tgz"));
  integrity = `sha512-${createHash("sha512").update(tarball).digest("base64")}`;
});

async function listening(server: http.Server): Promise<string> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => {
    server.close().closeAllConnections();
  });
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** A registry with one package. It records the login of each request. */
async function startRegistry(protocol: "http" | "https") {
  const logins: (string | undefined)[] = [];
  const serve: http.RequestListener = (request, response) => {
    logins.push(request.headers.authorization);
    const version = { name: "greeting", version: "1.0.0", dist: { integrity, tarball: url + TARBALL } };
    const time = { "1.0.0": "2020-01-01T00:00:00Z" };
    if (request.url === TARBALL) response.end(tarball);
    else if (request.url !== "/greeting") response.writeHead(404).end("{}");
    else
      response.end(
        JSON.stringify({ name: "greeting", "dist-tags": {}, versions: { "1.0.0": version }, time }),
      );
  };
  const server = protocol === "http" ? http.createServer(serve) : https.createServer(identity, serve);
  const address = await listening(server);
  const url = `${protocol}://${address}`;
  return { address, url, logins };
}

/** A proxy that leads only to `target`. It records the login of each tunnel. */
async function startProxy(target: string) {
  const logins: string[] = [];
  const server = http.createServer().on("connect", (request, socket) => {
    if (request.url !== target) return void socket.destroy();
    logins.push(atob(request.headers["proxy-authorization"]?.replace("Basic ", "") ?? ""));
    const onward = connect(Number(target.split(":")[1]), "127.0.0.1");
    socket.write("HTTP/1.1 200 OK\r\n\r\n");
    socket.on("error", () => onward.destroy());
    onward.on("error", () => socket.destroy());
    socket.pipe(onward).pipe(socket);
  });
  return { address: await listening(server), logins };
}

/** Writes a clone that has our scripts, but only one dependency. */
function writeClone(clone: string): void {
  cpSync(join(root, "scripts"), join(clone, "scripts"), {
    recursive: true,
    filter: (path) => path !== join(root, "scripts/reference"),
  });
  cpSync(join(root, ".npmrc"), join(clone, ".npmrc"));
  mkdirSync(join(clone, "packages"));
  const { scripts, type } = readManifest(root);
  const manifest = { type, packageManager, scripts, dependencies: { greeting: "1.0.0" } };
  writeFileSync(join(clone, "package.json"), JSON.stringify(manifest));
  writeFileSync(join(clone, "pnpm-workspace.yaml"), "fetchRetries: 0\npmOnFail: ignore\n");
  writeFileSync(
    join(clone, "pnpm-lock.yaml"),
    `lockfileVersion: '9.0'
importers:
  .:
    dependencies:
      greeting: { specifier: 1.0.0, version: 1.0.0 }
packages:
  greeting@1.0.0:
    resolution: { integrity: ${integrity} }
snapshots:
  greeting@1.0.0: {}
`,
  );
}

interface Settings {
  readonly globalFile?: string;
  readonly userFile?: string;
  readonly variables?: Record<string, string>;
}

/** Runs `npm start` as a new user. Without the real dependencies, it ends right after the install. */
async function start({ globalFile = "", userFile = "", variables }: Settings) {
  const home = mkdtempSync(join(made.folder, "home-"));
  const clone = join(home, "clone");
  writeClone(clone);
  writeFileSync(join(home, "npmrc"), globalFile);
  writeFileSync(join(home, ".npmrc"), `update-notifier=false\n${userFile}`);
  const temporary = join(home, "tmp");
  mkdirSync(temporary);
  const env = {
    HOME: home,
    TMPDIR: temporary,
    PATH: [pnpmFolder, process.env["PATH"]].join(delimiter),
    NPM_CONFIG_GLOBALCONFIG: join(home, "npmrc"),
    // This proxy leads nowhere, so a script that ignores the settings cannot reach the public registry.
    HTTPS_PROXY: `http://${(await startProxy("nowhere")).address}`,
    ...variables,
  };
  const { stdout, stderr } = await run("npm", ["start"], { cwd: clone, env }).catch((error) => error);
  return {
    output: stdout + stderr,
    isInstalled: existsSync(join(clone, "node_modules/greeting/package.json")),
    leftBehind: readdirSync(temporary).filter((name) => name.startsWith("isthmus")),
  };
}

it.each(["NPM_CONFIG_REGISTRY", "npm_config_registry"])("%s overrules npm's files", async (name) => {
  const [company, other] = [await startRegistry("http"), await startRegistry("http")];
  const variables = { [name]: company.url, NO_PROXY: "127.0.0.1" };
  const { isInstalled, output } = await start({ userFile: `registry=${other.url}`, variables });
  expect(isInstalled, output).toBe(true);
  expect(other.logins).toEqual([]);
});

const asFile = (settings: Record<string, string>): string =>
  Object.entries(settings)
    .map(([key, value]) => `${key}=${value}`)
    .join("\n");
const asVariables = (settings: Record<string, string>) =>
  Object.fromEntries(
    Object.entries(settings).map(([key, value]) => [
      key.startsWith("//") ? `npm_config_${key}` : `NPM_CONFIG_${key.toUpperCase().replace("-", "_")}`,
      value,
    ]),
  );

it.each([
  ["npm's global file", (settings) => ({ globalFile: asFile(settings) })],
  ["the user's file", (settings) => ({ userFile: asFile(settings) })],
  [
    "environment variables",
    // The shell that runs npm's scripts may drop a variable whose name has slashes.
    ({ registry, "https-proxy": proxy, cafile, ...login }) => ({
      variables: asVariables({ registry, "https-proxy": proxy, cafile }),
      userFile: asFile(login),
    }),
  ],
])("the registry, its login, the proxy and the CA come from %s", async (_place, placed) => {
  const registry = await startRegistry("https");
  const proxy = await startProxy(registry.address);
  const { isInstalled, output, leftBehind } = await start(
    placed({
      registry: registry.url,
      [`//${registry.address}/:_authToken`]: TOKEN,
      "https-proxy": `http://ada:secret@${proxy.address}`,
      cafile: ca.certFile,
    }),
  );
  expect(isInstalled, output).toBe(true);
  expect(new Set(registry.logins)).toEqual(new Set([`Bearer ${TOKEN}`]));
  expect(new Set(proxy.logins)).toEqual(new Set(["ada:secret"]));
  expect(leftBehind).toEqual([]);
});

it.each([
  ["ca", { NPM_CONFIG_CA: ca.cert }, true],
  ["NODE_EXTRA_CA_CERTS", { NODE_EXTRA_CA_CERTS: ca.certFile }, true],
  ["nothing", {}, false],
])("with noproxy, and %s to trust the registry", async (_way, trust, isTrusted) => {
  const registry = await startRegistry("https");
  const proxy = await startProxy(registry.address);
  const settings = { registry: registry.url, "https-proxy": `http://${proxy.address}`, noproxy: "127.0.0.1" };
  const { isInstalled, output } = await start({ variables: { ...asVariables(settings), ...trust } });
  expect(isInstalled, output).toBe(isTrusted);
  if (!isTrusted) expect(output).toMatch(/certificate/i);
  expect(proxy.logins).toEqual([]);
});
