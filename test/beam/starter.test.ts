// The promise: the test that users copy starts a service with its configuration, and passes without a warning.
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { command } from "../support/bridge-command.ts";
import { freePort, startEpmd } from "../support/epmd.ts";
import { write } from "../support/machines.ts";
import { eachOtp } from "../support/peers.ts";
import { REPOSITORY, root, scratch, shell } from "./tools.ts";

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
  it("starts a service that needs its configuration", { timeout: 300_000 }, async () => {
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

    const output = await shell(otp, home, "cd isthmus/examples/starter/shop && PATH=~/bin:$PATH mix test", {
      ERL_EPMD_PORT: String(epmd.port),
      ERL_EPMD_ADDRESS: "127.0.0.1",
      INSTANCE: String(await freePort()),
    });
    expect(output).toContain("charging 5001 cents");
    expect(output).not.toMatch(/warning|error/i);
  });
});
