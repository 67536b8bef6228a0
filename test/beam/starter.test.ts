// The promise: the test that users copy starts a service with its configuration, and passes without a
// warning. So does the check of the file, also after the guides to TLS and to clients have changed it.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { command } from "../support/bridge-command.ts";
import { freePort, startEpmd } from "../support/epmd.ts";
import { fromGuide } from "../support/guides.ts";
import { fromManual, write } from "../support/machines.ts";
import { eachOtp } from "../support/peers.ts";
import { REPOSITORY, root, scratch, shell } from "./tools.ts";

const TEST = "shop/test/bridge_test.exs";
const CHECK = fromManual("docs/path/test.md", "SHOP_HOSTS=");

/** Real configurations import other files, read relative paths and call the application's own modules. */
const CONFIGURATION = {
  "config.exs": 'import Config\nimport_config "#{config_env()}.exs"',
  "test.exs": "import Config\nconfig :billing, payments: [limit: 5000]",
  "runtime.exs": `import Config
    Code.ensure_loaded!(Billing.Api)
    config :billing, key: File.read!("config/key")`,
  key: "secret",
};
const APPLICATION = `defmodule Billing.Application do
  use Application

  def start(_type, _args) do
    "secret" <> _ = Application.fetch_env!(:billing, :key)
    children = [{Billing.Payments, Application.fetch_env!(:billing, :payments)}, {Isthmus.Drain, ready: Billing.Ready}]
    Supervisor.start_link(children, strategy: :one_for_one)
  end
end`;

eachOtp("the starter's test", (otp) => {
  it("starts a service that needs its configuration, before and after the guides", {
    timeout: 300_000,
  }, async () => {
    const epmd = await startEpmd();
    onTestFinished(() => epmd.stop());
    const home = scratch();
    await shell(
      otp,
      home,
      `${REPOSITORY}
        git -C '${root}' ls-files -z examples/starter | tar -C '${root}' --null -T - -c | tar -x -C isthmus
        mkdir bin && ln -s '${command}' bin/isthmus`,
    );

    const billing = join(home, "isthmus/examples/starter/billing");
    for (const [name, text] of Object.entries(CONFIGURATION)) write(join(billing, "config", name), text);
    write(join(billing, "lib/billing/application.ex"), APPLICATION);

    const starter = join(home, "isthmus/examples/starter");
    const env = { ERL_EPMD_PORT: String(epmd.port), ERL_EPMD_ADDRESS: "127.0.0.1" };
    const runChecks = async (setup = ""): Promise<void> => {
      const commands = `${setup}\ncd '${starter}' && PATH=~/bin:$PATH\n${CHECK.trim()} > /dev/null\ncd shop && mix test`;
      const output = await shell(otp, home, commands, { ...env, INSTANCE: String(await freePort()) });
      expect(output).toContain("charging 5001 cents");
      // The starter calls this function to show that it has no route, and the bridge logs that.
      const problems = output.match(/.*(warning|error).*/gi) ?? [];
      expect(problems.filter((line) => !/signal denied.*Billing.Payments:limit\/0/.test(line))).toEqual([]);
    };
    const edit = (file: string, part: string | RegExp, change: (found: string) => string): void => {
      const text = readFileSync(join(starter, file), "utf8");
      expect(text).toMatch(part);
      write(join(starter, file), text.replace(part, change));
    };
    await runChecks();

    const checkContract = `cd '${billing}' && PATH=~/bin:$PATH\nmix test test/contract_test.exs`;
    expect(await shell(otp, home, checkContract)).toMatch(/1 test, 0 failures|1 passed/);

    edit("isthmus.yaml", "  billing:\n", () => fromGuide("tls", "tls: {").split("clusters:\n")[1]!);
    edit(TEST, /File.cp!.*/, () => fromGuide("tls", "File.write!").trim());
    await runChecks();

    // The guide derives the clients' port from INSTANCE, which is too large here.
    const clients = fromGuide("clients", "web.cookie }").replace(
      /"1\$\{INSTANCE.*"/,
      String(await freePort()),
    );
    const [, cluster, route] = clients.split(/^(?:clusters|routes):\n/m);
    edit("isthmus.yaml", "routes:\n", (line) => `${cluster}${line}${route}`);
    edit(TEST, /billing_cookie = .*/, (line) => `${line}\n${fromGuide("clients", "create_cookie")}`);
    await runChecks(fromGuide("clients", "export BRIDGE_HOST"));
  });
});
