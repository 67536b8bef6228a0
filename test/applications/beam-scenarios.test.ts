import { readFileSync } from "node:fs";
import type { BridgeOptions } from "@isthmus/bridge";
import { afterEach, expect, it } from "vitest";
import { type Beam, startBeam } from "../support/beam.ts";
import { startEpmd } from "../support/epmd.ts";
import { isNightly } from "../support/nightly.ts";
import type { OtpRelease } from "../support/peers.ts";
import { availableRows } from "../support/peers.ts";
import { startTwoClusters, until } from "../support/two-clusters.ts";
import { SCENARIOS } from "./beam-scenarios.ts";

const ALL = [
  "call",
  "cast",
  "info",
  "reply",
  "monitor",
  "link",
  "exit",
  "io",
  "system",
  "group_leader",
  "spawn",
] as const;
const FUNCTIONS = [
  "lists:seq/2",
  "timer:sleep/1",
  "erlang:process_info/2",
  "io:put_chars/1",
  "erlang:term_to_binary/1",
  "observer_backend:sys_info/0",
  "pg:start/1",
  "pg:join/2",
  "global:whereis_name/1",
  "mnesia:start/0",
  "mnesia:dirty_read/1",
];
const OPEN = { action: "allow", operations: ALL, funs: true, trace: true } as const;
const RULES: Partial<BridgeOptions> = {
  mirrors: [
    { from: "a", to: "b" },
    { from: "b", to: "a" },
  ],
  policy: [
    { ...OPEN, names: ["*"] },
    { ...OPEN, pid: true },
    { action: "allow", to: ["b"], rpc: FUNCTIONS, operations: ["call", "cast", "spawn"], funs: true },
  ],
};
const TRUST: Partial<BridgeOptions> = { pairs: [{ clusters: ["a", "b"], trust: "full" }] };
const VISIBLE: Partial<BridgeOptions> = { pairs: [{ clusters: ["a", "b"], trust: "full", visible: true }] };
const PING = "net_adm:ping('b1@127.0.0.1')";

const stops: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const stop of stops.splice(0).reverse()) await stop();
});

/** What comes of all scenarios. */
async function outcomes(a: Beam, b: Beam): Promise<string[]> {
  await b.eval("isthmus_probe:orders(orders), isthmus_scenarios:statem(statem)");
  const seen: string[] = [];
  for (const { code } of SCENARIOS) {
    const run = `(fun() -> N = '${b.node}', {Pid, Ref} = spawn_monitor(fun() -> exit({value, try ${code} catch C:E -> {C, E} end}) end),
      receive {'DOWN', Ref, _, _, {value, V}} -> V; {'DOWN', Ref, _, _, Y} -> {died, Y} after 5000 -> exit(Pid, kill), late end end)()`;
    seen.push(await a.eval(run));
    await until(async () => (await a.eval(PING)) === "pong", "b1 is there");
  }
  return seen;
}

/** The same in one cluster. */
async function inOneCluster(otpA: OtpRelease, otpB: OtpRelease): Promise<string[]> {
  const epmd = await startEpmd();
  stops.push(() => epmd.stop());
  const start = async (name: string, otp: OtpRelease): Promise<Beam> => {
    const beam = await startBeam({ name, otp, cookie: "one_cluster", epmdPort: epmd.port });
    stops.push(() => beam.stop());
    return beam;
  };
  return outcomes(await start("a1@127.0.0.1", otpA), await start("b1@127.0.0.1", otpB));
}

/** What the guide says works with `visible: true`, with full trust, and through mirrors with rules. */
function documentedDifferences(): string[] {
  const page = readFileSync(new URL("../../docs/guides/trusted-clusters.md", import.meta.url), "utf8");
  const section = page.split("\n### Compared with one cluster\n")[1]!.split("\n#")[0]!;
  const needVisible = Array.from(section.matchAll(/^\| (`.*?) \|/gm), ([, title]) => `${title}: yes no no`);
  const needTrust = Array.from(section.matchAll(/^- (.*)/gm), ([, title]) => `${title}: yes yes no`);
  return [...needVisible, ...needTrust];
}

const PAIRS = [
  [29, 29],
  [25, 25],
  [27, 27],
  [25, 29],
] as const;

it.each(availableRows(isNightly ? PAIRS : PAIRS.slice(0, 1)))(
  "OTP %i and %i",
  async (otpA, otpB) => {
    const wanted = await inOneCluster(otpA, otpB);
    const columns: string[][] = [];
    for (const bridge of [VISIBLE, TRUST, RULES]) {
      const clusters = await startTwoClusters({ otpA, otpB, routes: [], bridge });
      stops.push(() => clusters.stop());
      await until(async () => (await clusters.a.eval(PING)) === "pong", "b1 has its mirror");
      const found = await outcomes(clusters.a, clusters.b);
      columns.push(found.map((value, i) => (value === wanted[i] ? "yes" : "no")));
    }
    // pg of OTP 25 and 29 do not understand each other, in one cluster either
    const isComparable = (row: string): boolean => otpA === otpB || !row.startsWith("`pg`");
    const rows = SCENARIOS.map(({ title }, i) => `${title}: ${columns.map((column) => column[i]).join(" ")}`);
    const differences = rows.filter((row) => !row.endsWith(": yes yes yes"));
    expect(differences.filter(isComparable).sort()).toEqual(
      documentedDifferences().filter(isComparable).sort(),
    );
  },
  240_000,
);
