// Users have copied the helpers of earlier releases into their projects. These copies must work with today's
// bridge and client.
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { command } from "../support/command.ts";
import { startEpmd } from "../support/epmd.ts";
import { write } from "../support/machines.ts";
import { OwnedProcess } from "../support/owned-process.ts";
import { requireOtp } from "../support/peers.ts";
import { root, scratch, shell } from "./tools.ts";

const CONFIGURATION = `pool: {}
clusters:
  shop: { node: to_billing@127.0.0.1, cookie: shop-0123456789abcdef, OPTIONS, discovery: { hosts: [shop@127.0.0.1] } }
  billing: { node: to_shop@127.0.0.1, cookie: billing-0123456789abcdef, OPTIONS, discovery: { hosts: [billing@127.0.0.1] } }
routes:
  - { from: shop, to: billing, name: orders, node: billing@127.0.0.1 }
`;
const BILLING = `register(orders, self()), (fun Loop() -> receive {'$gen_call', From, N} -> gen:reply(From, N + 1), Loop() end end)().`;
const BRIDGE = `
{:ok, _} = Supervisor.start_link([{Isthmus, ["run", "isthmus.yaml"]}], strategy: :one_for_one)
:ok = Isthmus.Pool.await(:orders, 120_000)
2 = GenServer.call(Isthmus.Pool.via_bridge(:orders), 1, 60_000)
3 = GenServer.call(:isthmus_pool.via_bridge(:orders), 2, 60_000)
`;
const WORKER = `
alias Isthmus.Worker
program = {Worker, command: ["node", "${root}packages/client/test/programs/pool.mjs"], env: [{"GROUP", "Old"}, {"JOURNAL", "journal"}]}
{:ok, supervisor} = Supervisor.start_link([Worker, program], strategy: :one_for_one)
true = Worker.call(Old, :from, 60_000) == self()
[%{n: 1}, %{n: 2}, %{n: 3}] = Enum.take(Worker.stream(Old, :count, window: 1, timeout: 60_000), 3)
{{:js_error, "no such page"}, _} = try do Worker.call(Old, :fail, 60_000) catch :exit, reason -> reason end
Supervisor.stop(supervisor)
`;

it.each([
  ["0.3.0", "4c8c88f7", BRIDGE],
  ["0.4.0", "9b43c4c2", BRIDGE + WORKER],
])("the helpers of %s", async (_, commit, script) => {
  const home = scratch();
  const otp = requireOtp();
  const epmd = await startEpmd();
  onTestFinished(() => epmd.stop());
  const variables = { ERL_EPMD_PORT: String(epmd.port) };
  const flags = "-start_epmd false -kernel inet_dist_use_interface {127,0,0,1}";
  const name = "-noshell -name billing@127.0.0.1 -setcookie billing-0123456789abcdef";
  const billing = await OwnedProcess.start(
    "billing",
    otp.erl,
    [...`${name} ${flags}`.split(" "), "-eval", BILLING],
    variables,
  );
  onTestFinished(() => void billing.kill());
  execFileSync("tar", ["-x", "-C", home], {
    input: execFileSync("git", ["archive", commit, "deploy/elixir", "deploy/pool"], { cwd: root }),
  });
  const options = `listen: { host: 127.0.0.1 }, epmd: { port: ${epmd.port} }`;
  write(join(home, "isthmus.yaml"), CONFIGURATION.replaceAll("OPTIONS", options));
  write(join(home, "isthmus"), `#!/bin/sh\nexec '${process.execPath}' '${command}' "$@"\n`, 0o755);
  write(join(home, "shop.exs"), `${script}\nIO.puts("all calls were answered")`);
  const output = await shell(
    otp,
    home,
    `erlc deploy/pool/isthmus_pool.erl
    PATH=$PWD:$PATH elixir --name shop@127.0.0.1 --cookie shop-0123456789abcdef --erl '${flags}' -r 'deploy/*/*.ex' shop.exs`,
    variables,
  );
  expect(output).toContain("all calls were answered");
});
