import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { fromManual } from "../releases/machines.ts";

// The wait is endless here, so that the test does not depend on timing.
const SCRIPT = `
children = [{Agent, fn -> :answers end}, {Billing.Drain, :infinity}]
{:ok, supervisor} = Supervisor.start_link(children, strategy: :one_for_one)
[{_, drain, _, _}, {_, server, _, _}] = Supervisor.which_children(supervisor)
spawn(fn -> Supervisor.stop(supervisor) end)
Stream.repeatedly(fn -> Process.info(drain, :current_function) end)
|> Enum.find(&(&1 in [nil, {:current_function, {Process, :sleep, 1}}]))
IO.write(Agent.get(server, & &1))`;

it("the production page's Billing.Drain keeps earlier children running while the application stops", async () => {
  const module = fromManual("docs/production.md", "defmodule Billing.Drain");
  const { stdout } = await promisify(execFile)("elixir", ["-e", module + SCRIPT], { timeout: 60_000 });
  expect(stdout).toBe("answers");
});
