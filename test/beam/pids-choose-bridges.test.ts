// The promise: a pid or reference in a function's arguments becomes the original again, whichever process
// passes it back, as long as its bridge serves that function.
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { expect, it } from "vitest";
import { requireOtp } from "../support/peers.ts";
import { ServiceScene } from "./service-scene.ts";
import { root } from "./tools.ts";

const BRIDGES = "['a_shop@127.0.0.1', 'b_shop@127.0.0.1']";
const IDS = `job_probe:jobs(${BRIDGES}, 1) ++ job_probe:jobs(${BRIDGES}, 2)`;

it("a pid or reference chooses its bridge, from Erlang and from Elixir", async () => {
  const scene = await ServiceScene.start();
  const probe = join(root, "test/beam/job_probe.erl");
  execFileSync(requireOtp(25).erlc, ["-Werror", "-o", scene.files.folder, probe]);
  const [shop, billing] = await Promise.all([scene.node("shop1"), scene.node("billing1")]);
  const file = (...more: string[]) => ({
    clusters: { shop: scene.cluster("shop"), billing: scene.cluster("billing") },
    routes: ["start/0", "is_own/1", "is_own/2", "note/1", ...more].map((name) => ({
      from: "shop",
      to: "billing",
      function: `job_probe:${name}`,
      nodes: "billing*",
    })),
  });
  await Promise.all([
    scene.bridge("a", file()),
    scene.bridge("b", file("elsewhere/1")),
    scene.bridge("c", file("elsewhere/1")),
  ]);
  const listed = `[length(isthmus_pool:bridges({function, job_probe, F, A}))
    || {F, A} <- [{is_own, 1}, {is_own, 2}, {note, 1}, {elsewhere, 1}]]`;
  await expect.poll(() => shop.eval(listed)).toBe("[3,3,3,2]");
  await billing.eval("register(notes, spawn(timer, sleep, [infinity]))");

  for (const helper of ["isthmus_pool", "'Elixir.Isthmus.Pool'"]) {
    // One process has one usual bridge, so at least half of these belong to another.
    const lost = `[{Id, length(Args)} || Id <- ${IDS}, Args <- job_probe:shapes(Id),
      not ${helper}:call(job_probe, is_own, Args, 60000)]`;
    expect(await shop.eval(lost), helper).toBe("[]");
    await shop.eval(`[${helper}:cast(job_probe, note, [{job, Id}]) || Id <- ${IDS}]`);

    const keepsUsual = `lists:usort([job_probe:apart(fun() ->
        Usual = ${helper}:bridge({function, job_probe, is_own, 1}),
        {ok, true} = ${helper}:try_call(job_probe, is_own, [Id], 60000),
        Usual =:= ${helper}:bridge({function, job_probe, is_own, 1})
      end) || Id <- ${IDS}, _ <- lists:seq(1, 5)])`;
    expect(await shop.eval(keepsUsual), helper).toBe("[true]");

    const ofA = `hd(${IDS})`;
    expect(await shop.eval(`${helper}:call(job_probe, elsewhere, [${ofA}], 60000)`)).toMatch(/[bc]_billing/);

    // A cast costs its caller the search and the encoding, and a plain cast only the encoding.
    const searchCost = `begin Long = lists:seq(1, 1000000),
      job_probe:reductions(fun() -> ${helper}:cast(job_probe, is_own, [Long, none]) end)
        - job_probe:reductions(fun() -> erpc:cast(hd(${BRIDGES}), job_probe, is_own, [Long, none]) end) end`;
    expect(Number(await shop.eval(searchCost)), helper).toBeLessThan(200_000);
  }

  const notes = "element(2, process_info(whereis(notes), messages))";
  await expect.poll(() => billing.eval(notes)).toBe(`[${Array(8).fill(true)}]`);
});
