// The promise: whatever is left of `error_info`, neither OTP nor Elixir calls a function that it names.
import { decode, inspectTerm } from "@isthmus/etf";
import { isIsthmusError } from "@isthmus/wire";
import { expect, it, onTestFinished } from "vitest";
import { startElixirBeam } from "../../../../test/support/elixir-beam.ts";
import { startEpmd } from "../../../../test/support/epmd.ts";
import { eachOtp } from "../../../../test/support/peers.ts";
import { errorInfoEdits } from "../../src/policy/error-info.ts";
import { copied, termOf } from "./written-terms.ts";

const VALUES = ["#{}", "#{module => trap}", "#{function => format_error}", "nil", "[{module, trap}]", "trap"];
const LOCATIONS = VALUES.flatMap((value) => [
  `[{error_info, ${value}}]`,
  `[error_info, {error_info, ${value}}]`,
  `[{error_info, nil}, {error_info, ${value}}]`,
  `[{error_info, ${value}, 1}]`,
  `[{error_info, #{}} | #{error_info => ${value}}]`,
  `#{error_info => ${value}}`,
]);
const STACKS = [
  "trap, f, 1",
  "trap, f, [1]",
  "trap, 502, []",
  "trap, f, 256",
  "1, 2, 3",
  "trap, 1",
  "trap, f, 1, []",
].flatMap((start) => LOCATIONS.map((location) => `[{${start}, ${location}}]`));

/** @returns no stack if the bridge denies it */
function crossed(stack: string): string[] {
  const copy = copied(termOf(stack));
  try {
    copy.edit(errorInfoEdits(copy.out, false));
  } catch (error) {
    if (isIsthmusError(error) && error.code === "TERM_DENIED") return [];
    throw error;
  }
  return [inspectTerm(decode(Buffer.concat([Buffer.of(131), copy.out.take()])))];
}

const TRAP = `'Elixir.Code':eval_string(<<"defmodule :trap, do: def(format_error(_, _), do: (Process.put(:called, true); %{}))">>), ok`;

/** Returns the stacks for which printing an error calls the module `trap`. */
const calling = (stacks: readonly string[]) => `[Stack || Stack <- [${stacks.join(",")}], begin
  catch erl_error:format_exception(error, oops, Stack),
  catch 'Elixir.Exception':format(error, badarg, Stack),
  catch 'Elixir.Exception':format(exit, {oops, Stack}),
  erase(called) =:= true
end]`;

eachOtp("error_info", ({ release }) => {
  it("names no function that a logger would call", async () => {
    const epmd = await startEpmd();
    onTestFinished(() => epmd.stop());
    const beam = await startElixirBeam(
      { name: "reader@127.0.0.1", cookie: "of-the-reader", epmdPort: epmd.port, otp: release },
      [],
    );
    onTestFinished(() => beam.stop());
    await beam.eval(TRAP);

    expect(await beam.eval(calling(STACKS))).not.toBe("[]");
    expect(await beam.eval(calling(STACKS.flatMap(crossed)))).toBe("[]");
  });
});
