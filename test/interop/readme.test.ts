import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { afterAll, afterEach, beforeAll, it } from "vitest";
import { command } from "../support/bridge-command.ts";
import { type Epmd, startEpmd } from "../support/epmd.ts";
import { OwnedProcess } from "../support/owned-process.ts";
import { until } from "../support/two-clusters.ts";

// The first steps as a newcomer follows them: the files of a section, its commands, and what they print.
const root = fileURLToPath(new URL("../..", import.meta.url));
/** Within the project, so that its packages are found. */
const folder = `${root}.test-cache/readme-${process.pid}`;
const started: OwnedProcess[] = [];
const environment: Record<string, string> = {
  HOME: `${root}.test-cache/home`,
  LC_ALL: "C.UTF-8",
  ERL_FLAGS: "-start_epmd false -kernel inet_dist_use_interface {127,0,0,1}",
};
let epmd: Epmd;
/** What the shell calls `$!`. */
let background: OwnedProcess | undefined;

beforeAll(async () => {
  mkdirSync(folder, { recursive: true });
  mkdirSync(environment["HOME"]!, { recursive: true });
  epmd = await startEpmd();
  environment["ERL_EPMD_PORT"] = String(epmd.port);
});
afterEach(async () => {
  for (const process of started.splice(0).reverse()) await process.stop();
});
afterAll(async () => {
  await epmd?.stop();
  rmSync(folder, { recursive: true, force: true });
});

const printed = (text: string): boolean => started.some(({ output }) => output.includes(text));

async function wait(condition: () => boolean, what: string): Promise<void> {
  await until(condition, what, 120_000).catch((error: Error) => {
    throw new Error(
      `${error.message}\n${started.map(({ title, output }) => `${title}\n${output}`).join("\n")}`,
    );
  });
}

/** Runs a command. One that ends with `&` keeps running, and `sleep` waits until it prints "ready". */
async function run(line: string, expected: string): Promise<void> {
  const [, text = "", ends] = /^([\s\S]*?)( &)?$/.exec(line)!;
  if (text.startsWith("sleep ")) {
    await wait(() => background!.output.includes("ready"), "it prints ready");
    return;
  }
  const shell = text.replace(/^isthmus\b/, `${process.execPath} ${command}`);
  const one = await OwnedProcess.start(
    text,
    "bash",
    ["-c", `cd ${folder} && exec env ${shell}`],
    environment,
  );
  started.push(one);
  if (ends !== undefined) background = one;
  if (ends === undefined) await wait(() => !one.running || printed(expected), `"${text}" is done`);
}

it("the README's program calls an Elixir node", async () => {
  const [, program] = /```js\n(.*?)```/s.exec(readFileSync(`${root}README.md`, "utf8"))!;
  writeFileSync(`${folder}/call.mjs`, program!);
  await run(`elixir --name shop1@127.0.0.1 --cookie biscuit -e 'IO.puts("ready")' --no-halt &`, "");
  await wait(() => printed("ready"), "it prints ready");

  await run("SHOP_COOKIE=biscuit node call.mjs", "GRÜSSE");
  await wait(() => printed("GRÜSSE"), "it prints GRÜSSE");
});

it.each([["packages/client/README.md", "Call a GenServer"]])("%s: %s", async (page, title) => {
  const section = readFileSync(`${root}${page}`, "utf8").split(`\n## ${title}\n`)[1]!.split("\n## ")[0]!;
  for (const [block, , text] of section.matchAll(/```(elixir|erlang|js|yaml)\n([\s\S]*?)```/g)) {
    const name = [...section.slice(0, section.indexOf(block)).matchAll(/`(\w+\.\w+)`/g)].at(-1)![1]!;
    writeFileSync(`${folder}/${name}`, text!, { mode: 0o600 });
  }
  const [, commands, expected] = /```sh\n([\s\S]*?)```\n+```\n([\s\S]*?)```/.exec(section)!;
  // a command continues in the next line after a backslash, and in quotes
  for (const [line] of commands!.matchAll(/^(?:'[^']*'|\\\n|[^'\n])+/gm)) {
    const name = /^export (\w+)=/.exec(line)?.[1];
    if (name === undefined) await run(line, expected!);
    else environment[name] = execFileSync("bash", ["-c", `${line}; printf %s "$${name}"`]).toString();
  }
  await wait(() => printed(expected!), `it prints ${expected}`);
});
