// scripts/publish.mjs with the real npm, against a mock registry on loopback.
import { execFile } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { build } from "../../scripts/lib/ensure-workspace.mjs";
import { readManifest } from "../../scripts/lib/manifest.mjs";
import { packAll } from "../../scripts/lib/pack.mjs";
import { packageFolders, root } from "../../scripts/lib/root.mjs";

it("publishes every package once, also when it is run again after a failure", async () => {
  const folder = mkdtempSync(join(tmpdir(), "isthmus-publish-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  cpSync(join(root, "scripts"), join(folder, "scripts"), { recursive: true });
  symlinkSync(join(root, "packages"), join(folder, "packages"));
  mkdirSync(join(folder, "dist/release/npm"), { recursive: true });
  expect(await build()).toBe(true);
  await packAll(join(folder, "dist/release/npm"));

  const published = new Map<string, unknown>();
  let refused = "@isthmus/core";
  const registry = createServer(async (request, response) => {
    const name = decodeURIComponent(request.url!.slice(1));
    const answer = (status: number, body: unknown = {}) =>
      response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body));
    if (request.method === "GET") return published.has(name) ? answer(200, published.get(name)) : answer(404);
    const body = await json(request);
    if (name === refused || published.has(name)) return answer(403);
    published.set(name, body);
    return answer(200);
  }).listen(0, "127.0.0.1");
  await once(registry, "listening");
  onTestFinished(() => void registry.close());

  const address = `//127.0.0.1:${registry.address().port}/`;
  const env = {
    PATH: process.env["PATH"],
    HOME: folder,
    npm_config_registry: `http:${address}`,
    [`npm_config_${address}:_authToken`]: "mock",
    npm_config_update_notifier: "false",
  };
  // Provenance needs the identity of a real workflow run.
  const publish = () =>
    promisify(execFile)(process.execPath, ["scripts/publish.mjs", "--provenance=false"], {
      cwd: folder,
      env,
    });
  await expect(publish()).rejects.toThrow("@isthmus/core was not published");
  refused = "";
  expect((await publish()).stdout).toMatch(/@isthmus\/bridge@\S+ is already published/);
  expect([...published.keys()]).toEqual(packageFolders().map((one) => readManifest(one).name));
}, 600_000);
