// The promise: an answer or a request either arrives, or fails only its own call.
import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { ElixirNodes } from "../../../test/support/elixir-node.ts";

const file = (name: string): string => fileURLToPath(new URL(name, import.meta.url));
const TOO_LARGE = "ETF_MEMORY_LIMIT";

/** Elixir source, and the length of its value or the error's code. The heap has 64 MiB. */
const CALLS: readonly (readonly [string, string])[] = [
  ['List.duplicate("too long to be shared", 1_500_000)', TOO_LARGE],
  ['List.duplicate("text", 400_000)', "400000"],
  ["List.duplicate([], 800_000)", TOO_LARGE],
  ['String.duplicate("a", 80_000_000)', TOO_LARGE],
  // The second one fits only if the first is not taken for live data.
  ['String.duplicate("a", 35_000_000)', "35000000"],
  ['String.duplicate("a", 35_000_000)', "35000000"],
  [":binary.copy(<<255>>, 80_000_000)", "80000000"],
  ['Map.new(1..400_000, &{"key #{&1}", 1})', TOO_LARGE],
  [
    `{:error, %{reason: {:system_limit, _}}} = Isthmus.Worker.try_call(Sizes, {:size, List.duplicate("too long to be shared", 1_500_000)}, 90_000); 1`,
    "1",
  ],
  [
    `json = "[[" <> String.duplicate("[],", 3_000_000) <> "[]]]"
     {:error, %{code: "${TOO_LARGE}"}} = Isthmus.Worker.try_call(Sizes, {:size, {:"$json", json}}, 90_000); 1`,
    "1",
  ],
  ["Isthmus.Worker.call(Sizes, {:size, [1, 2]}, 90_000)", "2"],
];

it("a program survives terms that do not fit into its heap", { timeout: 300_000 }, async () => {
  const nodes = await ElixirNodes.start();
  onTestFinished(() => nodes.stop());
  await nodes.node("shop1@127.0.0.1", file("elixir/workers.exs"));

  const args = [
    "--max-old-space-size=64",
    file("programs/small-heap.mjs"),
    ...CALLS.map(([source]) => source),
  ];
  const env = { ...process.env, ERL_EPMD_PORT: String(nodes.epmd.port) };
  const { stdout } = await promisify(execFile)(process.execPath, args, { env });
  expect(stdout.match(/(?<=^=> ).*/gm)).toEqual(CALLS.map(([, outcome]) => outcome));
});
