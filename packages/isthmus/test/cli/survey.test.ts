import { atom, Pid, parseTerm, type Term } from "@isthmus/etf";
import { expect, it } from "vitest";
import { type FoundCluster, survey } from "../../src/cli/init/survey.ts";

/** Whether `isthmus init` proposes a node's only registered process. */
async function isProposed(
  name: string,
  initialCall: string,
  waitsIn: string,
  exported?: string,
): Promise<boolean> {
  const answers: Record<string, Term> = {
    nodes: [],
    registered: [atom(name)],
    whereis: new Pid(atom("billing@host"), 1, 0, 1),
    translate_initial_call: parseTerm(initialCall),
    get_application: parseTerm("{ok, billing}"),
    process_info: parseTerm(`{current_function, {${waitsIn}, loop, 7}}`),
  };
  const cluster: FoundCluster = { id: "billing", cookie: "", nodes: [], skipped: [], processes: [] };

  await survey(cluster, "billing@host", async (_module, called, args) =>
    called === "function_exported" ? String(args[1]) === exported : answers[called]!,
  );
  return cluster.processes.length > 0;
}

it("proposes servers and plain processes", async () => {
  expect(await isProposed("orders", "{'Elixir.Orders', init, 1}", "gen_server", "handle_call")).toBe(true);
  expect(await isProposed("events", "{events, init, 1}", "gen_server", "handle_cast")).toBe(true);
  expect(await isProposed("door", "{door, init, 1}", "gen_statem")).toBe(true);
  expect(await isProposed("loop", "{'Elixir.Loop', run, 0}", "'Elixir.Loop'")).toBe(true);
});

it("leaves out an Agent, also if a GenServer's module has started it", async () => {
  expect(await isProposed("cache", "{'Elixir.Map', new, 1}", "gen_server")).toBe(false);
  expect(await isProposed("cache", "{'Elixir.Orders', empty, 0}", "gen_server", "handle_call")).toBe(false);
});

it("leaves out the processes of the Mix package", async () => {
  expect(await isProposed("workers", "{pg, init, 1}", "gen_server")).toBe(true);
  expect(await isProposed("isthmus", "{pg, init, 1}", "gen_server")).toBe(false);
  const counter = "Elixir.Isthmus.Worker.Cluster";
  expect(await isProposed(counter, `{'${counter}', init, 1}`, "gen_server", "handle_call")).toBe(false);
});
