// Measures all or some of the tables in docs/reference/performance.md and bench/results.md, and writes them
// into those pages.
// An HTML comment above each table names the program that measures it.
//
//   node bench/all.mjs [bridge codec ...] [--rounds 3] [--ms 600]
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { main, requireUnix, StepFailed } from "../scripts/lib/run.mjs";
import { writeTable } from "./table.mjs";

const root = fileURLToPath(new URL("..", import.meta.url));
/** The benchmarks whose bridge does not run on this Node.js. */
const RUNTIMES = { capacity: "the standalone binary", "cpu-limits": "the standalone binary" };
/** These need a newer Elixir than Debian's, and some also libraries from outside the repository. */
const ONLY_IF_NAMED = ["client", "client-rows", "http", "streams", "tls", "workers"];
const given = process.argv.slice(2);
const at = given.findIndex((one) => one.startsWith("--"));
const [names, options] = at < 0 ? [given, []] : [given.slice(0, at), given.slice(at)];

const parts = [`${root}docs/reference/performance.md`, `${root}bench/results.md`].flatMap((page) =>
  Array.from(
    readFileSync(page, "utf8").matchAll(/<!-- node bench\/([\w-]+)\.mjs(.*?) -->/g),
    ([marker, name, own]) => ({ page, marker, name, own: own.split(" ").filter(Boolean) }),
  ),
);

await main(async () => {
  requireUnix("npm run bench");
  const unknown = names.filter((wanted) => !parts.some(({ name }) => name === wanted));
  if (unknown.length > 0)
    throw new StepFailed(
      `There is no table named ${unknown.join(", ")}. Choose from ${parts.map(({ name }) => name).join(", ")}.`,
    );

  let status = 0;
  const started = Date.now();
  for (const { page, marker, name, own } of parts) {
    if (names.length > 0 ? !names.includes(name) : ONLY_IF_NAMED.includes(name)) continue;
    console.error(`${Math.round((Date.now() - started) / 1000)} s: ${name}`);
    const table = await run(process.execPath, `bench/${name}.mjs`, "--ms", "600", ...own, ...options);
    if (table !== undefined) writeTable(page, marker, table, RUNTIMES[name]);
    else {
      console.error(`The benchmark ${name} failed, so its table was not updated.`);
      status = 1;
    }
  }
  console.error(`${Math.round((Date.now() - started) / 1000)} s: done`);
  return status;
});

/** Runs a program and returns its output, or undefined if it fails. */
async function run(command, ...args) {
  const child = spawn(command, args, { cwd: root, stdio: ["ignore", "pipe", "inherit"], timeout: 1_200_000 });
  const ended = once(child, "close").catch(() => []);
  const [stdout, [status]] = await Promise.all([text(child.stdout), ended]);
  return status === 0 ? stdout.trim() : undefined;
}
