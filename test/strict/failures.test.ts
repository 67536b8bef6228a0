// The promise: whatever another cluster sends, no function that it names runs on our nodes, and under
// `strict` no throw changes a caller's state. If that cluster is untrusted, our nodes never even learn an
// atom that it has made up, and get no shape that would keep them busy. Meanwhile, every call of a neighbour
// in that cluster succeeds. `partner.exs` generates the terms, and `home.exs` uses them as an ordinary Elixir
// application would.
import { execFileSync } from "node:child_process";
import { dirname } from "node:path";
import { fileURLToPath } from "node:url";
import { afterEach, beforeEach, expect, it } from "vitest";
import type { Beam } from "../support/beam.ts";
import { BridgeCommands } from "../support/bridge-command.ts";
import { freePort } from "../support/epmd.ts";
import { Clusters } from "../support/group-clusters.ts";
import { isNightly } from "../support/nightly.ts";
import { eachOtp, type Otp } from "../support/peers.ts";

const FIRST = Number(process.env["ISTHMUS_FIRST_SEED"] ?? 1);
const SEEDS = `lists:seq(${FIRST}, ${FIRST + (isNightly ? 3000 : 400)})`;
const LONG = { timeoutMs: isNightly ? 900_000 : 170_000 };
/** The more of the generator's atoms are listed, the more of its terms arrive. */
const ATOMS =
  "cancel, badarg, badmatch, undef, shutdown, file, line, column, module, function, cause, reason";
const WORKER_SEEDS = Array.from({ length: isNightly ? 1000 : 80 }, (_, i) => FIRST + i);
/** The names of the terms in `partner-worker.exs`. */
const COSTLY = [
  "longer integer",
  "huge integer",
  "deeper keys",
  "maps in keys",
  "large maps as keys",
  "deeper list",
];
const CHEAP = ["longest integer", "deepest keys", "set of dates", "deep list"];
const SHAPES = [...COSTLY, ...CHEAP].map((name) => `<<"${name}">>`);
const WORKER_WAYS = ["value", "answer", "exit"];
/** Calls until it is asked for the distinct results. */
const NEIGHBOUR = `register(neighbour, spawn(fun() ->
  (fun Call(Results) ->
    Result = case rpc:call('bridge@127.0.0.1', 'Elixir.Home', run, [nil], 60000) of Pid when is_pid(Pid) -> ok; Other -> Other end,
    receive {stop, Asker} -> Asker ! {results, lists:usort([Result | Results])} after 50 -> Call([Result | Results]) end
  end)([])
end))`;
const ENTRIES = `routes:
  - { from: partner, to: home, name: Home, nodes: "home*", operations: [call, cast, info] }
  - { from: partner, to: home, function: Home.run/1, nodes: "home*", operations: [call, cast] }
  - { from: home, to: partner, name: Partner, nodes: "partner*" }
  - { from: home, to: partner, function: Partner.run/1, nodes: "partner*" }
groups:
  - { from: partner, to: home, phoenix_pubsub: App.PubSub, topics: [orders] }
  - { from: home, to: partner, phoenix_pubsub: App.PubSub, topics: [orders] }
  - { from: home, to: partner, scope: isthmus_workers, groups: Partner.Worker }
admin: { listen: { port: 0 } }
`;

let clusters: Clusters;
let commands: BridgeCommands;
beforeEach(() => {
  clusters = new Clusters();
  commands = new BridgeCommands();
});
afterEach(async () => {
  await commands.stop();
  await clusters.stop();
});

function elixirLibraries({ erl }: Otp): string {
  const env = { ...process.env, PATH: `${dirname(erl)}:${process.env["PATH"]}`, LC_ALL: "C.UTF-8" };
  return dirname(
    execFileSync("elixir", ["-e", "IO.write(:code.lib_dir(:elixir))"], { encoding: "utf8", env }),
  );
}

async function elixirNode(id: string, { otp }: Otp, libraries: string): Promise<Beam> {
  const beam = await clusters.beam(id, otp, ["-pa", `${libraries}/elixir/ebin`, `${libraries}/logger/ebin`]);
  for (const name of [`${id}.exs`, `${id}-worker.exs`]) {
    const script = fileURLToPath(new URL(name, import.meta.url));
    await beam.eval(
      `{ok, _} = application:ensure_all_started(logger), 'Elixir.Code':eval_file(<<"${script}">>), ok`,
      LONG,
    );
  }
  return beam;
}

/** With two sites, only the file of the site `home` marks the partner as untrusted. */
async function startBridges(sites: number, level: string, nodes: Record<string, Beam>): Promise<void> {
  const file = async (level: string): Promise<string> => {
    const keys = level === "untrusted" ? { partner: `untrusted: true, atoms: [${ATOMS}], ` } : {};
    let text = `${ENTRIES}clusters:\n`;
    for (const [id, { node }] of Object.entries(nodes))
      text += `  ${id}: { ${sites === 2 ? `site: ${id}, ` : ""}${keys[id] ?? ""}node: bridge@127.0.0.1, cookie: cookie_of_${id}, listen: { host: 127.0.0.1 }, epmd: { port: ${await clusters.epmdPort(id)} }, discovery: { hosts: [${node}] } }\n`;
    return text;
  };
  if (sites === 1) return void (await commands.run("isthmus.yaml", await file(level)));
  const [port, secret] = [await freePort(), "a-secret-that-both-sites-have"];
  const both = `sites: { partner: { secret: ${secret} }, home: { secret: ${secret}, connect: "ws://127.0.0.1:${port}/trunk" } }`;
  await commands.run(
    "home.yaml",
    `${await file(level)}trunk: { site: home, listen: { host: 127.0.0.1, port: ${port} }, ${both} }`,
  );
  await commands.run("partner.yaml", `${await file("ordinary")}trunk: { site: partner, ${both} }`);
}

async function expectOnlyCheapShapes(home: Beam): Promise<void> {
  const arrived = async () => JSON.parse(await home.eval("'Elixir.Home':shapes()")).split(",");
  await expect.poll(arrived).toContain(`${CHEAP.at(-1)} as broadcast`);

  const ways = ["request", "broadcast", ...WORKER_WAYS];
  const expected = CHEAP.flatMap((name) => ways.map((way) => `${name} as ${way}`));
  expect.soft((await arrived()).sort()).toEqual(expected.sort());
}

eachOtp(
  "generated requests, answers and failures",
  (otp) => {
    let libraries: string | undefined;

    it.each(
      [
        ["ordinary", 1],
        ["ordinary", 2],
        ["untrusted", 1],
        ["untrusted", 2],
        // The full check gives each release every other setting.
      ].filter((_, at) => isNightly || at % 2 === Number(otp.otp === 25)),
    )(
      "run no code with an %s partner and %d site(s)",
      { timeout: LONG.timeoutMs + 10_000 },
      async (level, sites) => {
        libraries ??= elixirLibraries(otp);
        const [home, partner] = await Promise.all(
          ["home", "partner"].map((id) => elixirNode(id, otp, libraries!)),
        );
        await home.eval("'Elixir.Home':setup(), isthmus_pubsub:start(['Elixir.Home'])");
        await partner.eval(`'Elixir.Partner':setup('Elixir.Canary'), isthmus_pubsub:start([])`);
        const shapes = level === "untrusted" ? SHAPES : [];
        const streams = [
          ...WORKER_SEEDS,
          ...shapes.flatMap((name) => WORKER_WAYS.map((way) => `{${name}, <<"${way}">>}`)),
        ];
        await partner.eval(`'Elixir.Partner.Worker':start_all(${streams.length})`);
        await home.eval("pg:start(isthmus_workers)");
        await startBridges(sites, level, { home, partner });
        await expect
          .poll(() => home.eval("rpc:call('bridge@127.0.0.1', 'Elixir.Partner', run, [0])"))
          .toBe("ok");
        await expect
          .poll(() => partner.eval("is_pid(catch gen_server:call({'Elixir.Home', 'bridge@127.0.0.1'}, 0))"))
          .toBe("true");
        await expect
          .poll(() => home.eval("length('Elixir.Home.Worker':members())"))
          .toBe(`${streams.length}`);
        const neighbour = await clusters.beam("partner", otp.otp);
        await neighbour.eval(NEIGHBOUR);

        await home.eval(`'Elixir.Home.Worker':call_all([${streams}])`, LONG);
        await home.eval(`'Elixir.Home':call_all(${SEEDS})`, LONG);
        expect(await partner.eval(`'Elixir.Partner':send_all(${SEEDS})`, LONG)).toBe("true");
        await partner.eval(`'Elixir.Shapes':send_all([${shapes}])`, LONG);
        await home.eval("gen_server:call('Elixir.Home', 0, infinity), 'Elixir.Logger':flush()", LONG);

        const count = async (event: string) => Number(await home.eval(`'Elixir.Home':count(${event})`));
        expect.soft(await home.eval("'Elixir.Home':ran()"), `the first seed is ${FIRST}`).toBe("[]");
        expect.soft(await count("state_replaced")).toBe(0);
        const learned = await home.eval("'Elixir.Home':learned()");
        if (level === "untrusted") expect.soft(learned).toBe("[]");
        else expect(learned).toContain("made_up");
        if (level === "untrusted") await expectOnlyCheapShapes(home);
        expect(
          await neighbour.eval("neighbour ! {stop, self()}, receive {results, All} -> All end", LONG),
        ).toBe("[ok]");

        // A bridge that denied everything would keep the promise too.
        for (const event of ["answers", "requests", "values", "worker_answers", "worker_errors"])
          expect(await count(event), event).toBeGreaterThan(0);
        expect(home.output).toContain("terminating");
      },
    );
  },
  [25, 29],
);
