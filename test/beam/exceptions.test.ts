// The promise: an untrusted partner's exception reaches a caller of `call!` with its module and its fields,
// but writes no line into the caller's log, crashes no log handler, and runs no code that is not an
// exception's.
import { expect, it } from "vitest";
import { elixir } from "../support/elixir-beam.ts";
import { eachOtp } from "../support/peers.ts";
import { ServiceScene } from "./service-scene.ts";

const FORGED = "12:00:00.000 [info] FORGED";
/** The partner raises whatever it is given. */
const PARTNER = `defmodule Partner.Api do
  def fail(exception), do: :erlang.error(exception)
end`;
const shopWith = (folder: string): string => `
[{lazy, code}] = Code.compile_string("defmodule Partner.Lazy do defexception [:message] end")
File.write!("${folder}/#{lazy}.beam", code)
:code.purge(lazy)
:code.delete(lazy)
:code.purge(lazy)

defmodule Partner.NotFound do
  defexception [:message, :id]
end

defmodule Partner.Notice do
  defstruct [:message]
  def exception(_), do: :persistent_term.put(:has_run, true)
  def message(_), do: :persistent_term.put(:has_run, true)
end

# Like an error tracker's handler, this one needs valid text.
defmodule Tracker do
  def log(%{meta: %{crash_reason: {error, _stack}}}, _), do: report(error)
  def log(%{msg: {:report, %{report: %{reason: {error, _stack}}}}}, _), do: report(error)
  def log(_event, _), do: :ok

  defp report(error) do
    String.to_charlist(Exception.message(error))
    :persistent_term.put(:reports, :persistent_term.get(:reports, 0) + 1)
  end
end

defmodule Shop do
  def call(name, fields) do
    exception = Map.merge(%{__struct__: name, __exception__: true}, Map.new(fields))
    Isthmus.Pool.call!(Partner.Api, :fail, [exception], 60_000)
  end

  def crash(name, fields) do
    monitor = Process.monitor(elem(Task.start(fn -> call(name, fields) end), 1))
    receive do: ({:DOWN, ^monitor, _, _, _} -> Logger.flush())
  end
end

:logger.add_handler(:tracker, Tracker, %{})`;

eachOtp(
  "an untrusted partner's exception",
  (otp) => {
    it("is raised as itself if the caller defines it, and is safe to log", async () => {
      const scene = await ServiceScene.start(otp.otp);
      const [shop, partner] = await Promise.all([
        scene.node("shop1"),
        scene.node("partner1", { hasElixir: true }),
      ]);
      await elixir(partner, PARTNER);
      expect(await elixir(shop, shopWith(scene.files.folder))).toBe(":ok");

      const structs = ["Partner.NotFound", "Partner.Lazy", "Partner.Notice", "Partner.Unknown"];
      await scene.bridge("a", {
        clusters: {
          shop: scene.cluster("shop"),
          partner: { ...scene.cluster("partner"), untrusted: true, atoms: ["message", "id"], structs },
        },
        routes: [{ from: "shop", to: "partner", nodes: "*", function: "Partner.Api.fail/1", structs }],
      });
      expect(await elixir(shop, "Isthmus.Pool.await({:module, Partner.Api})")).toBe(":ok");
      const rescued = (call: string, result: string) =>
        elixir(shop, `try do Shop.call(${call}) rescue error -> ${result} end`);

      // Ecto.NoResultsError has such a message.
      const lines = String.raw`"expected at least one result but got none in query:\n\nfrom u0 in User\n"`;
      expect(
        await rescued(
          `Partner.NotFound, message: ${lines}, id: 7`,
          "{error.__struct__, error.id, error.message}",
        ),
      ).toBe(`{Partner.NotFound, 7, ${lines.replaceAll("\\", "\\\\")}}`);

      expect(await elixir(shop, ":erlang.module_loaded(Partner.Lazy)")).toBe("false");
      expect(await rescued('Partner.Lazy, message: "late"', "error")).toBe('%Partner.Lazy{message: "late"}');

      const failed = "Partner.Api.fail/1 may have run, and failed with Partner.Unknown";
      const described = "{error.__struct__, elem(error.reason, 1).__struct__, Exception.message(error)}";
      expect(await rescued('Partner.Unknown, message: "expired"', described)).toBe(
        `{Isthmus.Pool.Error, Partner.Unknown, "${failed}: \\"expired\\""}`,
      );
      expect(await rescued("Partner.Unknown, id: 7", "error.message")).toBe(`"${failed}: %{id: 7}"`);

      const text = String.raw`"gone\n${FORGED}\e[2J"`;
      const messages = [text, `${text} <> <<255>>`, `[${text}]`, `String.to_charlist(${text})`];
      for (const name of structs)
        for (const message of messages) await elixir(shop, `Shop.crash(${name}, message: ${message})`);

      const crashes = structs.length * messages.length;
      await expect.poll(() => shop.output.match(/ terminating/g)?.length).toBe(crashes);
      expect(shop.output).not.toContain(`\n${FORGED}`);
      expect(shop.output).not.toContain("\x1b[2J");
      expect(shop.output).not.toMatch(/FORMATTER|UndefinedFunctionError/);
      expect(await elixir(shop, ":persistent_term.get(:reports, 0)")).toBe(String(crashes));
      expect(await elixir(shop, ":persistent_term.get(:has_run, false)")).toBe("false");
    });
  },
  [25, 29],
);
