// An application that is made of the files in docs/nodejs/frameworks.md, and the Elixir node that it calls
// through a strict bridge.
import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { build } from "esbuild";
import { expect } from "vitest";
import type { ElixirNodes } from "../support/elixir-node.ts";
import { OwnedProcess } from "../support/owned-process.ts";
import { WEB_COOKIE, Web } from "../support/web.ts";

export { SHOP } from "../support/web.ts";

const root = fileURLToPath(new URL("../..", import.meta.url));

export class Application {
  readonly folder = mkdtempSync(join(tmpdir(), "runtimes-"));
  readonly nodes: ElixirNodes;
  readonly #processes: OwnedProcess[] = [];

  readonly #web: Web;

  private constructor(web: Web) {
    this.#web = web;
    this.nodes = web.nodes;
  }

  /** @param packages npm packages to install, with exact versions */
  static async start(packages: readonly string[]): Promise<Application> {
    const application = new Application(await Web.start());
    await Promise.all([application.#web.bridge(), application.#install(packages)]);
    return application;
  }

  async #install(packages: readonly string[]): Promise<void> {
    this.write("package.json", '{ "private": true }');
    const flags = ["--prefer-offline", "--no-audit", "--no-fund", "--ignore-scripts"];
    await promisify(execFile)("npm", ["install", ...flags, ...packages], { cwd: this.folder });
    const page = readFileSync(join(root, "docs/nodejs/frameworks.md"), "utf8");
    for (const [, name, text] of page.matchAll(/`([\w/.]+)`:\n\n```js\n([\s\S]*?)```/g))
      this.write(name, text);
    // plain bundles share no classes with each other, which is the hardest case for several copies
    for (const name of ["client", "core"]) {
      const home = `node_modules/@isthmus/${name}`;
      this.write(
        `${home}/package.json`,
        JSON.stringify({ name: `@isthmus/${name}`, type: "module", exports: "./index.js" }),
      );
      await build({
        entryPoints: [join(root, `packages/${name}/src/index.ts`)],
        outfile: join(this.folder, home, "index.js"),
        conditions: ["@isthmus/source"],
        external: ["@opentelemetry/api"],
        bundle: true,
        platform: "node",
        format: "esm",
        target: "node26",
      });
    }
  }

  write(name: string, text: string): void {
    const file = join(this.folder, name);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  }

  /** Replaces text in one of the application's files. */
  edit(name: string, before: string, after: string): void {
    const text = readFileSync(join(this.folder, name), "utf8");
    expect(text).toContain(before);
    this.write(name, text.replace(before, after));
  }

  /** Starts Node.js in the application's folder. */
  async node(args: readonly string[], environment: Record<string, string> = {}): Promise<OwnedProcess> {
    const started = await OwnedProcess.start(
      args.join(" "),
      "env",
      ["-C", this.folder, process.execPath, ...args],
      {
        WEB_COOKIE,
        ERL_EPMD_PORT: String(this.nodes.epmd.port),
        ...environment,
      },
    );
    this.#processes.push(started);
    return started;
  }

  async stop(): Promise<void> {
    for (const one of this.#processes) await one.stop();
    await this.#web.stop();
    rmSync(this.folder, { recursive: true, force: true });
  }
}

/** Waits until a process has printed `count` matches, and returns their first groups. */
export async function printed(process: OwnedProcess, pattern: RegExp, count = 1): Promise<string[]> {
  const found = () => Array.from(process.output.matchAll(pattern), (match) => match[1]);
  await expect.poll(() => found().length >= count || !process.running, { timeout: 150_000 }).toBe(true);
  expect(found().length, process.output).toBeGreaterThanOrEqual(count);
  return found();
}
