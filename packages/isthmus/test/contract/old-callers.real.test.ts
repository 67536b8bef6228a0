// A reported break is a real one: the same caller works with the old build, and fails with the new one.
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { elixirLibraries } from "../../../../test/support/elixir-beam.ts";
import { asWritten } from "../../../../test/support/open-pids.ts";
import { requireOtp } from "../../../../test/support/peers.ts";
import { BRIDGE, startTwoClusters, type TwoClusters } from "../../../../test/support/two-clusters.ts";
import { Builds, CLUSTERS, findingsOf, route } from "./builds.ts";

const source = (isNew: boolean) => `
defmodule Billing.Order do
  defstruct [:cents${isNew ? ", currency: :eur" : ""}]
  @type t :: %__MODULE__{cents: integer()}
end
defmodule Billing.Api do
  @spec ${isNew ? "cancel_order" : "cancel"}(integer()) :: :ok
  def ${isNew ? "cancel_order" : "cancel"}(_), do: :ok
  @spec refund(${isNew ? "pos_integer()" : "integer()"}) :: :ok
  def refund(cents) ${isNew ? "when cents > 0" : ""}, do: :ok
  @spec state(integer()) :: :paid${isNew ? " | :expired" : ""}
  def state(_), do: ${isNew ? ":expired" : ":paid"}
  @spec charge(Billing.Order.t()) :: :ok
  def charge(order), do: with(_ <- order.${isNew ? "currency" : "cents"}, do: :ok)
  @spec total(integer()) :: %{${isNew ? "sum" : "total"}: integer()}
  def total(id), do: %{${isNew ? "sum" : "total"}: id}
  @spec invoice(integer()) :: %{id: integer()${isNew ? ", tax: 0" : ""}}
  def invoice(id), do: %{id: id${isNew ? ", tax: 0" : ""}}
end`;

const builds = new Builds();
let two: TwoClusters;
let ebins: string[];
let findings: Map<string, string[]>;

beforeAll(async () => {
  ebins = [false, true].map((isNew) => builds.compile(`new-${isNew}`, "api.ex", source(isNew)));
  builds.write("isthmus.yaml", `${CLUSTERS}routes:\n${route("Billing.Api.*", "structs: [Billing.Order]")}`);
  builds.contract(ebins[0]!, "--accept");
  findings = findingsOf(builds.contract(ebins[1]!).text);

  const { otp, erl } = requireOtp();
  const routes = [
    { from: "a", to: "b", function: "Billing.Api.*", nodes: ["b1@127.0.0.1"], structs: ["Billing.Order"] },
  ];
  two = await startTwoClusters({ otpA: otp, otpB: otp, bridge: { routes }, adapt: asWritten });
  await two.b.eval(`code:add_patha("${join(elixirLibraries(erl), "elixir/ebin")}")`);
});
afterAll(async () => {
  await two?.stop();
  builds[Symbol.dispose]();
});

/** What an old caller gets from the old build, and from the new one. */
async function outcomes(name: string, argument: string, pattern: string): Promise<string[]> {
  const call = `erpc:call(${BRIDGE}, 'Elixir.Billing.Api', ${name}, [${argument}])`;
  const results = [];
  for (const ebin of ebins) {
    await two.b.eval(
      `code:purge('Elixir.Billing.Api'), {module, _} = code:load_abs("${ebin}/Elixir.Billing.Api")`,
    );
    results.push(
      await two.a.eval(`(fun() -> try ${pattern} = ${call}, works catch error:Why -> Why end end)()`),
    );
  }
  return results;
}

it.each([
  ["cancel", "1", "ok", "can no longer call", "undef"],
  ["refund", "0", "ok", "no longer accepts integer", "function_clause"],
  ["state", "1", "paid", "may now be :expired", "{badmatch,expired}"],
  [
    "charge",
    "#{'__struct__' => 'Elixir.Billing.Order', cents => 1}",
    "ok",
    "needs the new field :currency",
    "badkey",
  ],
  ["total", "1", "#{total := _}", "may now lack the field :total", "badmatch"],
])("the break in %s/1 makes an old caller fail", async (name, argument, pattern, finding, failure) => {
  expect(findings.get(name)).toEqual([expect.stringContaining(finding)]);
  expect(await outcomes(name, argument, pattern)).toEqual(["works", expect.stringContaining(failure)]);
});

it("a result's new field is not reported, and harms no old caller", async () => {
  expect(findings.get("invoice")).toBeUndefined();
  expect(await outcomes("invoice", "1", "#{id := 1}")).toEqual(["works", "works"]);
});
