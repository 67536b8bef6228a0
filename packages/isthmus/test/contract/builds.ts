// Compiles builds of an application with the real compilers, and runs the commands on them.
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { command } from "../../../../test/support/bridge-command.ts";

export const CLUSTERS = `clusters:
  shop: { node: to_billing@127.0.0.1, cookie: cookie-of-the-shop-cluster }
  web: { node: bridge@127.0.0.1, cookie: cookie-of-the-web-cluster, clients: true, untrusted: true, atoms: [post] }
  billing: { node: to_shop@127.0.0.1, cookie: cookie-of-the-billing-cluster }
`;

export function route(functions: string, more = "", from = "shop"): string {
  return `  - { from: ${from}, to: billing, function: [${functions}], nodes: "billing*", ${more} }\n`;
}

export class Builds implements Disposable {
  readonly folder = mkdtempSync(join(tmpdir(), "isthmus-contract-"));

  /** @returns the ebin folder */
  compile(build: string, file: string, source: string, ...flags: string[]): string {
    const ebin = join(this.folder, build, "lib/billing/ebin");
    mkdirSync(ebin, { recursive: true });
    this.write(file, source);
    const compiler = file.endsWith(".ex") ? ["elixirc"] : ["erlc", "+debug_info"];
    execFileSync(compiler[0]!, [...compiler.slice(1), ...flags, "-o", ebin, file], {
      cwd: this.folder,
      stdio: "pipe",
    });
    return ebin;
  }

  write(name: string, text: string): void {
    writeFileSync(join(this.folder, name), text, { mode: 0o600 });
  }

  read(name: string): string {
    return readFileSync(join(this.folder, name), "utf8");
  }

  run(...args: string[]): { status: number | null; text: string } {
    const { status, stdout, stderr } = spawnSync(
      process.execPath,
      [command, ...args, "--config", "isthmus.yaml"],
      {
        cwd: this.folder,
        encoding: "utf8",
        maxBuffer: 2 ** 28,
      },
    );
    return { status, text: stdout + stderr };
  }

  contract(ebin: string, ...flags: string[]) {
    return this.run("contract", "billing.contract", ebin, ...flags);
  }

  [Symbol.dispose](): void {
    rmSync(this.folder, { recursive: true, force: true });
  }
}

/** The findings that the output lists for each function. */
export function findingsOf(output: string): Map<string, string[]> {
  const found = new Map<string, string[]>();
  for (const [, finding, titles] of output.matchAll(/^(\S.*)\n((?: {4}.+\n)+)/gm))
    for (const title of titles!.trim().split(/\s+/)) {
      const name = /\.(\w+)\/\d+$/.exec(title)![1]!;
      found.set(name, [...(found.get(name) ?? []), finding!]);
    }
  return found;
}
