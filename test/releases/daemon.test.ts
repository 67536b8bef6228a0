// A release that runs as a daemon has `run_erl` in place of a terminal, and its `user` writes to that
// program's log.
import { execFile } from "node:child_process";
import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { startBeam } from "../support/beam.ts";
import { BridgeCommands } from "../support/bridge-command.ts";
import { startEpmd } from "../support/epmd.ts";
import { root } from "../support/pages.ts";

const SOON = { timeout: 60_000, interval: 100 };
const PROJECT = `defmodule Billing.MixProject do
  use Mix.Project
  def project, do: [app: :billing, version: "1.0.0", releases: [billing: [include_erts: false]]]
  def application, do: [extra_applications: [:logger]]
end`;

const run = promisify(execFile);
const textOf = (file: string) => (existsSync(file) ? readFileSync(file, "utf8") : "");

it("a function logs, prints and fails into the log of a release that runs as a daemon", async () => {
  const commands = new BridgeCommands();
  onTestFinished(() => commands.stop());
  const epmd = await startEpmd();
  onTestFinished(() => epmd.stop());

  const { folder } = commands;
  const pidFile = join(folder, "pid");
  for (const name of ["lib", "config"]) mkdirSync(join(folder, name));
  commands.write("mix.exs", PROJECT);
  commands.write("lib/billing.ex", textOf(`${root}test/strict/billing.exs`));
  commands.write("config/runtime.exs", `import Config\nFile.write!("${pidFile}", System.pid())`);

  const env = {
    PATH: process.env["PATH"],
    HOME: folder,
    LC_ALL: "C.UTF-8",
    ERL_EPMD_PORT: String(epmd.port),
    ERL_FLAGS: "-start_epmd false -kernel inet_dist_use_interface {127,0,0,1} +sbwt none",
    RELEASE_DISTRIBUTION: "name",
    RELEASE_NODE: "billing1@127.0.0.1",
    RELEASE_COOKIE: "cookie_of_billing",
  };
  await run("mix", ["release", "--path", "release"], { cwd: folder, env });
  await run(join(folder, "release/bin/billing"), ["daemon"], { env });
  await expect.poll(() => textOf(pidFile), SOON).toMatch(/^\d+$/);
  const pid = Number(textOf(pidFile));
  onTestFinished(() => void process.kill(pid, "SIGKILL"));

  const shop = await startBeam({ name: "shop1@127.0.0.1", cookie: "cookie_of_shop", epmdPort: epmd.port });
  onTestFinished(() => shop.stop());
  const cluster = (id: string) => `
  ${id}:
    node: in_${id}@127.0.0.1
    cookie: cookie_of_${id}
    listen: { host: 127.0.0.1 }
    epmd: { port: ${epmd.port} }
    discovery: { hosts: [${id}1@127.0.0.1] }`;
  await commands.run(
    "isthmus.yaml",
    `
admin: { listen: { port: 0 } }
clusters:${cluster("shop")}${cluster("billing")}
routes: [{ from: shop, to: billing, function: Billing.Api.*, nodes: "billing*", ready: Logger.Supervisor }]`,
  );

  const call = (name: string, args = "") =>
    shop.eval(`rpc:call('in_shop@127.0.0.1', 'Elixir.Billing.Api', ${name}, [${args}])`);
  await expect.poll(() => call("hello"), SOON).toBe("hello");
  await call("say", "1");
  await call("charge", "7");

  const log = () => textOf(join(folder, "release/tmp/log/erlang.log.1"));
  for (const line of ["logged 1.", "printed 1.", "card processor refused merchant 7"])
    await expect.poll(log, SOON).toContain(line);
}, 240_000);
