// Turns the program of the guide for Node.js clients into steady load.
import { build } from "esbuild";
import { root } from "../support/pages.ts";

/**
 * Writes a program that keeps calling through one client, and also runs the whole example again and again,
 * each time with a new client. It prints each result or error as a line, and ends at SIGTERM.
 */
export async function writeClientLoad(example: string, outfile: string): Promise<void> {
  const imports = /^import .*\n/gm;
  const contents = `${example.match(imports)!.join("")}
import { setTimeout as sleep } from "node:timers/promises";

async function example() {
  ${example.replace(imports, "").replace("await billing.close();", "")}
  return billing;
}

let isRunning = true;
process.on("SIGTERM", () => (isRunning = false));
async function repeat(pauseMs, work) {
  for (; isRunning; await sleep(pauseMs)) await work().catch((error) => console.log("FAILED", error.code, error.message));
}

const billing = await example();
await Promise.all([
  repeat(50, async () => { ${/^console\.log.*/m.exec(example)![0]} }),
  repeat(200, async () => (await example()).close()),
]);
await billing.close();
console.log("finished");`;

  await build({
    stdin: { contents, resolveDir: root },
    outfile,
    conditions: ["@isthmus/source"],
    external: ["@opentelemetry/api"],
    bundle: true,
    platform: "node",
    format: "esm",
    target: "node26",
  });
}
