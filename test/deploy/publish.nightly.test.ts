// scripts/npm-names.mjs and scripts/publish.mjs with the real npm, against a mock registry on loopback.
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
import { packAll } from "../../scripts/lib/pack.ts";
import { packageFolders, root } from "../../scripts/lib/root.mjs";

it("claims the names and publishes every package once, also when it is run again after a failure", async () => {
  const folder = mkdtempSync(join(tmpdir(), "isthmus-publish-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  cpSync(join(root, "scripts"), join(folder, "scripts"), { recursive: true });
  for (const name of ["packages", "package.json"]) symlinkSync(join(root, name), join(folder, name));
  mkdirSync(join(folder, "dist/release/npm"), { recursive: true });
  expect(await build()).toBe(true);
  await packAll(join(folder, "dist/release/npm"));

  const published = new Map<string, { versions: object }>();
  let refused = "";
  const registry = createServer(async (request, response) => {
    const name = decodeURIComponent(request.url!.slice(1));
    const answer = (status: number, body: unknown = {}) =>
      response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body));
    if (request.method === "GET") return published.has(name) ? answer(200, published.get(name)) : answer(404);
    const body = await json(request);
    const earlier = published.get(name)?.versions ?? {};
    if (name === refused || Object.keys(body.versions).some((one) => one in earlier)) return answer(403);
    published.set(name, { ...body, versions: { ...earlier, ...body.versions } });
    return answer(200);
  }).listen(0, "127.0.0.1");
  await once(registry, "listening");
  onTestFinished(() => void registry.close());

  const address = `//127.0.0.1:${registry.address().port}/`;
  const env = {
    PATH: process.env["PATH"],
    HOME: folder,
    ISTHMUS_REPOSITORY: "example/isthmus",
    npm_config_registry: `http:${address}`,
    [`npm_config_${address}:_authToken`]: "mock",
    npm_config_update_notifier: "false",
  };
  const node = (...args: string[]) => promisify(execFile)(process.execPath, args, { cwd: folder, env });
  await node("scripts/npm-names.mjs", "claim");
  expect((await node("scripts/npm-names.mjs", "claim")).stdout).toContain(
    "isthmus@0.0.0 is already published",
  );

  // Provenance needs the identity of a real workflow run.
  const publish = () => node("scripts/publish.mjs", "--provenance=false");
  refused = "@isthmus/core";
  await expect(publish()).rejects.toThrow("@isthmus/core was not published");
  expect(Object.keys(published.get("@isthmus/bridge")!.versions)).toEqual(["0.0.0"]);
  refused = "";
  expect((await publish()).stdout).toMatch(/@isthmus\/wire@\S+ is already published/);
  expect([...published.keys()]).toEqual(packageFolders().map((one) => readManifest(one).name));
  for (const { versions } of published.values())
    expect(Object.keys(versions)).toEqual(["0.0.0", readManifest(root).version]);
}, 600_000);
