// A pid or reference in a function's arguments chooses the bridge that it came through.
import { atom, equals, Pid, Reference, type Term, TermMap, tuple } from "@isthmus/etf";
import { expect, it } from "vitest";
import { LONG, Scene } from "./scene.ts";

const JOB = "jobs:start/0";
const exporting = (...functions: string[]) => ({
  routes: functions.map((name) => ({ from: "web", to: "shop", function: name, nodes: ["shop*"] })),
});

/** Bridge `a` lacks `jobs:other/1`. The client's usual bridge is `b`, and `a` has given it the job. */
async function startJob(web = {}) {
  const scene = new Scene();
  const { node } = await scene.shop();
  const { pid } = node.spawn({ onMessage: () => undefined });
  const ref = new Reference(pid.node, pid.creation, [1, 2, 3]);
  const received: Term[][] = [];
  const keep = (...args: Term[]): number => received.push(args);
  node.processes.expose({ [JOB]: () => [pid, ref], "jobs:cancel/2": keep, "jobs:other/1": keep });

  const a = await scene.bridge({ ...exporting(JOB, "jobs:cancel/2"), web });
  await scene.bridge({ ...exporting(JOB, "jobs:cancel/2", "jobs:other/1"), web }, "b");
  const ofA = await scene.client();
  const proxies = (await ofA.call(":jobs", "start", [], LONG)) as [Pid, Reference];
  const client = await scene.client({ balance: "first" }, ["b", "a"]);
  // Until the client has greeted `a`, it does not use that bridge.
  const returned = () => client.call(":jobs", "cancel", [0, proxies[0]], LONG).then(() => received.pop()![1]);
  await expect.poll(returned).toEqual(pid);
  return { scene, a, client, originals: [pid, ref], proxies, received };
}

it.each([
  ["with the client protocol", {}],
  ["without it", { clients: false }],
])("a pid or reference becomes the original again, %s", async (_, web) => {
  const { client, originals, proxies, received } = await startJob(web);
  const long = Array.from({ length: 5000 }, (_, i) => i + 1000);
  const shapes = [
    (id: Term) => tuple(atom("job"), id),
    (id: Term) => new TermMap([[atom("ids"), [1, id]]]),
    (id: Term) => tuple(long, tuple(id)),
  ];

  for (const [i, proxy] of proxies.entries())
    for (const shape of shapes) {
      await client.call(":jobs", "cancel", [long, shape(proxy)], LONG);
      expect(equals(received.pop()![1]!, shape(originals[i]!))).toBe(true);
    }
});

it("the client keeps its usual bridge", async () => {
  const { scene, proxies } = await startJob();
  const client = await scene.client({}, ["a", "b"]);
  const start = async () => ((await client.call(":jobs", "start", [], LONG)) as Pid[])[0]!;
  const usual = (await start()).node;
  const ofB = (await (await scene.client({}, ["b"])).call(":jobs", "start", [], LONG)) as Pid[];

  for (const pid of [proxies[0], ofB[0]]) {
    await client.call(":jobs", "cancel", [0, pid], LONG);
    expect((await start()).node).toBe(usual);
  }
});

it("another bridge takes the call if the pid's bridge lacks the function, or has stopped", async () => {
  const { a, client, proxies, received } = await startJob();
  await client.call(":jobs", "other", [proxies[0]], LONG);
  await a.close();
  await expect.poll(() => client.status().lostConnections).toBe(1);
  await client.call(":jobs", "cancel", [0, proxies[0]], LONG);
  expect(received.map((args) => args.at(-1) instanceof Pid)).toEqual([true, true]);
});

it("a pid at the end of a long list chooses its bridge", async () => {
  const { client, originals, proxies, received } = await startJob();
  await client.call(":jobs", "cancel", [0, [...Array(5000).fill(0), proxies[0]]], LONG);
  expect((received[0]![1] as Term[]).at(-1)).toEqual(originals[0]);
});
