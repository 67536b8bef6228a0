// Measures how long `isthmus check` and a reload take with a large configuration, and the slowest call during
// the reload.
//
//   node bench/reload.mjs [--checkout DIR] [--only 1000] [--rounds 3]
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { startNode } from "@isthmus/core";
import { epmdResolver } from "@isthmus/epmd-client";
import { atom } from "@isthmus/etf";
import { beam, cluster, folder, HOST, options, packed, print, start, turns } from "./measure.mjs";
import { spread, table } from "./table.mjs";

const COMMAND = await packed("bin/isthmus.js", options.checkout?.[0]);

/**
 * Writes `count` routes and a rule for each. A rule that matches no route would measure its warning instead.
 * Each `version` has other names, so that a reload cannot reuse anything.
 */
function write(file, name, count, version) {
  const times = (line) => Array.from({ length: count }, (_, i) => line(`Billing.V${version}.Tenant${i}`));
  const route = (exported) => `  - { from: a, to: b, name: ${exported}, node: b1@${HOST} }`;
  const lines = [
    `clusters: ${JSON.stringify({ a: cluster("a", name, []), b: cluster("b", name) })}`,
    "routes:",
    route("bench"),
    ...times((tenant) => route(`${tenant}.Orders`)),
    "policy:",
    ...times((tenant) => `  - { action: allow, from: a, to: b, names: ${tenant}.Orders, max_bytes: 1000 }`),
    "  - { action: deny, from: a, to: b, pid: true, operations: [call, cast, info] }",
  ];
  writeFileSync(file, lines.join("\n"), { mode: 0o600 });
}

async function timed(run) {
  const started = performance.now();
  await run();
  return performance.now() - started;
}

async function row(count) {
  const name = `reload${count}`;
  const file = join(folder, `${name}.yaml`);
  let version = 0;
  write(file, name, count, version);
  // both "isthmus started" and "configuration reloaded" report the number of routes
  const bridge = await start(1, '"routes":', process.execPath, [
    COMMAND,
    "run",
    "--log-format",
    "json",
    file,
  ]);
  const caller = await startNode({
    name: `caller${count}@${HOST}`,
    cookie: "cookie_a",
    listen: false,
    resolver,
  });
  const { node } = cluster("a", name);
  await caller.connect(node);
  const call = () => caller.call({ name: "bench", node }, atom("up"), { timeoutMs: 60_000 });
  const [rounds] = await turns([bridge], async () => {
    write(file, name, count, ++version);
    const check = await timed(async () => {
      const command = [COMMAND, "check", file];
      const { stdout } = await promisify(execFile)(process.execPath, command, { maxBuffer: Infinity });
      if (/^ +\S+: (routes|policy)\[/m.test(stdout)) throw new Error("The routes or rules have warnings.");
    });
    let reload;
    let longest = 0;
    process.kill(bridge.pid, "SIGHUP");
    void timed(() => bridge.ask("")).then((ms) => {
      reload = ms;
    });
    while (reload === undefined) longest = Math.max(longest, await timed(call));
    return { check, reload, longest };
  });
  bridge.stop();
  await caller.close();
  return [
    count.toLocaleString("en"),
    ...["check", "reload", "longest"].map((key) => spread(rounds.map((one) => one[key]))),
  ];
}

const resolver = epmdResolver({ port: cluster("a", "any").epmd.port });
await beam("sink", "b1", "cookie_b", { args: ["1"] });
const rows = [];
for (const count of options.only?.split(",").map(Number) ?? [100, 1000]) rows.push(await row(count));
print(
  table(
    ["routes and rules, each", "`isthmus check`, ms", "reload, ms", "slowest call during the reload, ms"],
    rows,
  ),
);
