// Runs the tracing guide's recipe for a request id between real nodes, with a stand-in for OpenTelemetry.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { ServiceScene } from "../beam/service-scene.ts";
import { elixir } from "../support/elixir-beam.ts";
import { root } from "../support/pages.ts";
import { eachOtp, inTurn, type OtpRelease } from "../support/peers.ts";

const GUIDE = readFileSync(join(root, "docs/guides/tracing.md"), "utf8");
const [, CALL, FUNCTION] = /^# in the shop\n(.*?)^# in Billing\.Api.*?\n(.*?)^```/ms.exec(GUIDE)!;

const OPENTELEMETRY = `defmodule :otel_propagator_text_map do
  def inject(headers), do: headers
  def extract(_headers), do: :ok
end`;

const BILLING = `defmodule Billing.Api do
  ${FUNCTION}
  defp charge(:good), do: :paid
  defp charge(:raise), do: raise(ArgumentError, "no card")
  defp charge(:error), do: :erlang.error({:badmatch, "no card"})
  defp charge(:exit), do: exit({:declined, "no card"})
  defp charge(:throw), do: throw("no card")
end

defmodule Log do
  def log(%{msg: {:string, text}, meta: %{request_id: id, crash_reason: {cause, [{Billing.Api, _, _, _} | _]}}}, _) do
    :persistent_term.put(id, {cause, to_string(text) =~ "no card"})
  end

  def log(_event, _config), do: :ok
end

:logger.add_handler(:test, Log, %{})`;

/** For each order, the reason that the shop gets, and the cause in billing's log. */
const FAILURES = {
  raise: ['%RuntimeError{message: "ArgumentError"}', '%ArgumentError{message: "no card"}'],
  error: [":badmatch", '%MatchError{term: "no card"}'],
  exit: ['{:declined, "no card"}', '{:declined, "no card"}'],
  throw: [":nocatch", '{:nocatch, "no card"}'],
};

async function logsFailures(otp: OtpRelease): Promise<void> {
  const scene = await ServiceScene.start(otp);
  const [shop, billing] = await Promise.all([
    scene.node("shop1"),
    scene.node("billing1", { hasElixir: true }),
  ]);
  await elixir(shop, OPENTELEMETRY);
  expect(await elixir(billing, `${OPENTELEMETRY}\n${BILLING}`)).toBe(":ok");
  await scene.bridge("a", {
    clusters: { shop: scene.cluster("shop"), billing: scene.cluster("billing") },
    routes: [{ from: "shop", to: "billing", function: "Billing.Api.charge/2", nodes: "billing*" }],
  });
  expect(await elixir(shop, "Isthmus.Pool.await({:module, Billing.Api})")).toBe(":ok");

  const charge = (order: string) =>
    elixir(
      shop,
      `Logger.metadata(request_id: "request-${order}")
      order = :${order}
      try do
        ${CALL}
      rescue
        error in Isthmus.Pool.Error -> error.reason
      end`,
    );
  const logged = (order: string) => elixir(billing, `:persistent_term.get("request-${order}", :nothing)`);

  expect(await charge("good")).toBe(":paid");
  expect(await logged("good")).toBe(":nothing");
  for (const [order, [reason, cause]] of Object.entries(FAILURES)) {
    expect(await charge(order)).toBe(`{:failed, ${reason}}`);
    expect(await logged(order)).toBe(`{${cause}, true}`);
  }
}

eachOtp(
  "the recipe for a request id",
  ({ otp }) => it("logs each kind of failure with that id, and raises it again", () => logsFailures(otp)),
  inTurn([25, 29]),
);
