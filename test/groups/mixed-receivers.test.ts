// The bridge reads a broadcast once for receivers that are alike. Each must still get what it would get
// alone.
import { phoenixPubSub } from "@isthmus/bridge";
import { connect } from "@isthmus/client";
import { expect, it, onTestFinished, vi } from "vitest";
import type { Beam } from "../support/beam.ts";
import { broadcast, Clusters, member, SOON, size, startScope } from "../support/group-clusters.ts";
import { needsOtp } from "../support/peers.ts";

const SCOPE = "'Elixir.Phoenix.PubSub'";
const GROUP = "'Elixir.App.Adapter'";
/** About 20 KB. */
const ROWS = `[#{id => I, name => <<"row">>, state => open} || I <- lists:seq(1, 800)]`;
/** A native record, which only OTP 29 can decode. */
const RECORD = `binary_to_term(<<131, 67, 1:32, 1:8, 119, 1, "m", 119, 1, "r", 119, 1, "x", 97, 1>>)`;

const entry = (from: string, to: string) =>
  phoenixPubSub({ from, to, name: "App", topics: ["a"], structs: ["m"] });

/** Starts clusters in which `partner` is untrusted, and `web` is for clients. */
function startClusters(): Clusters {
  const clusters = new Clusters((options) => {
    const { partner, web } = options.clusters;
    const special = {
      ...(partner && { partner: { ...partner, untrusted: true, atoms: ["id", "name", "state", "open"] } }),
      ...(web && { web: { ...web, clients: true } }),
    };
    return { ...options, clusters: { ...options.clusters, ...special } };
  });
  onTestFinished(() => clusters.stop());
  return clusters;
}

async function startWorker(on: Beam): Promise<void> {
  await startScope(on, SCOPE);
  await member(on, "worker", GROUP, SCOPE);
}

/** Broadcasts `{number, extra, rows}`. */
const publish = (on: Beam, number: number, extra: string) =>
  broadcast(on, GROUP, `{forward_to_local, <<"a">>, {${number}, ${extra}, ${ROWS}}, ${SCOPE}}`, SCOPE);

/** The numbers of the broadcasts that have reached a node with their rows intact. */
const numbersOn = (on: Beam) =>
  on.eval(`[N || {_, _, {N, _, Rows}, _} <- isthmus_probe:collected(worker), Rows =:= ${ROWS}]`);

it("each release of OTP and an untrusted cluster get only what they can decode, with their own pids", async (context) => {
  needsOtp(context, 25, 27, 29);
  const clusters = startClusters();
  const sender = await clusters.beam("shop", 29);
  const billing = await Promise.all(([29, 27, 29, 25] as const).map((otp) => clusters.beam("billing", otp)));
  const partner = await Promise.all(([27, 29] as const).map((otp) => clusters.beam("partner", otp)));
  const receivers = [...billing, ...partner];
  await Promise.all([sender, ...receivers].map(startWorker));
  const groups = [entry("shop", "billing"), entry("shop", "partner"), entry("partner", "billing")];
  const bridge = await clusters.bridge(["shop", "billing", "partner"], { groups });
  await expect.poll(() => bridge.status().groups.map(({ members }) => members), SOON).toEqual([4, 2, 4]);
  await expect.poll(() => size(sender, GROUP, SCOPE), SOON).toBe(3);
  await expect.poll(() => size(partner[0]!, GROUP, SCOPE), SOON).toBe(2);

  await publish(sender, 1, "self()");
  await publish(sender, 2, RECORD);
  await publish(sender, 3, "fun erlang:halt/0");
  await publish(sender, 4, "new_to_every_node");
  const [withRecord, without] = ["[1,2,4]", "[1,4]"];
  await expect
    .poll(() => Promise.all(receivers.map(numbersOn)), SOON)
    .toEqual([withRecord, without, withRecord, without, without, withRecord]);

  const pidOn = (on: Beam) =>
    on.eval(
      "hd([{node(P), erlang:phash2(term_to_binary(P))} || {_, _, {1, P, _}, _} <- isthmus_probe:collected(worker)])",
    );
  const [here, alike, there] = await Promise.all([billing[0]!, billing[2]!, partner[1]!].map(pidOn));
  expect(here).toContain("bridge@127.0.0.1");
  expect(alike).toBe(here);
  expect(there).not.toBe(here);

  // The untrusted cluster may send only the atoms that are listed for it.
  await publish(partner[0]!, 5, "not_listed");
  await publish(partner[0]!, 6, "open");
  await expect
    .poll(() => Promise.all(billing.map(numbersOn)), SOON)
    .toEqual(["[1,2,4,6]", "[1,4,6]", "[1,2,4,6]", "[1,4,6]"]);
  expect(await clusters.reports()).toEqual({});
});

it("each client gets the whole event, and none gets a fun", async () => {
  const clusters = startClusters();
  const sender = await clusters.beam("shop");
  await startWorker(sender);
  await clusters.bridge(["shop", "web"], { groups: [entry("shop", "web")] });
  vi.stubEnv("ERL_EPMD_PORT", String(await clusters.epmdPort("web")));
  onTestFinished(() => void vi.unstubAllEnvs());
  const subscriptions = [];
  for (let i = 0; i < 3; i++) {
    const client = await connect("bridge@127.0.0.1", { cookie: "cookie_of_web" });
    onTestFinished(() => client.close());
    const subscription = client.subscribe("App", "a");
    await subscription.ready();
    subscriptions.push(subscription);
  }
  await expect.poll(() => size(sender, GROUP, SCOPE), SOON).toBe(2);

  await publish(sender, 1, "fun erlang:halt/0");
  await publish(sender, 2, "plain");
  const rows = Array.from({ length: 800 }, (_, i) => ({ id: i + 1, name: "row", state: "open" }));
  for (const subscription of subscriptions) {
    const events: unknown[] = [];
    for await (const event of subscription) if (events.push(event) === 2) break;
    expect(events).toEqual([
      [1, ["removed_fun", 0], rows],
      [2, "plain", rows],
    ]);
  }
});
