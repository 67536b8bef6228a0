import { atom, type Pid } from "@isthmus/etf";
import { expect, it } from "vitest";
import { FakeClock } from "../../../../test/support/fake-clock.ts";
import { Comparisons } from "../../src/pool/comparisons.ts";
import { FlappingNodes } from "../../src/pool/flapping-nodes.ts";
import { costMember, inPool } from "../../src/pool/list-terms.ts";
import { ROUND_MS } from "../../src/pool/listed-node.ts";
import { offer } from "../../src/pool/services.ts";

const OTHER = { name: "other@h", creation: 7 };
const entry = (cost: number): Pid => costMember(OTHER, 0, { cost, isInbound: false });

/** We offer each route at the cost 1, and one other bridge has just changed. */
function compare(routes: number, listed: Pid[], { areAlike = false } = {}) {
  const clock = new FakeClock();
  const node = { listed, questions: 0, reports: 0 };
  const membersOf = async (): Promise<Pid[]> => {
    node.questions++;
    return node.listed;
  };
  const comparisons = new Comparisons("pool", membersOf, async () => [], clock);
  const choice = areAlike ? { routes: "all", steps: ["0"] } : undefined;
  const alike = areAlike ? atom("alike") : undefined;
  const offers = Array.from({ length: routes }, (_, i) => ({ ...offer(i, { cost: 1, choice }), since: 1 }));
  const bridges = new Map([[atom(OTHER.name), { revision: 1, isReady: true }]]);
  comparisons.invalidate();

  const run = async (seconds: number): Promise<void> => {
    for (let ms = 0; ms < seconds * 1000; ms += ROUND_MS) {
      clock.advance(ROUND_MS);
      if (await comparisons.read({ offers, alike }, 1, bridges)) node.reports++;
    }
  };
  const beaten = (): number => offers.filter((own) => comparisons.timesBeaten(own) > 0).length;
  return { node, run, beaten };
}

it.each([1, 300])("corrects readings that have seen half of a change of %i routes", async (routes) => {
  const { node, run, beaten } = compare(routes, [entry(0), entry(1)]);
  await run(1);
  expect(beaten()).toBe(routes);

  node.listed = [entry(1)];
  await run(10);
  expect([beaten(), node.reports]).toEqual([0, 3]);
});

it("goes on checking although no bridge changes", async () => {
  const { node, run, beaten } = compare(3, [entry(1)]);
  await run(60);
  node.listed = [entry(0)];
  await run(10);
  expect(beaten()).toBe(3);
});

it("asks an idle node one question a second on average, and reports nothing", async () => {
  const { node, run } = compare(50, [entry(1)]);
  await run(11);
  Object.assign(node, { questions: 0, reports: 0 });
  await run(200);
  expect([node.questions, node.reports]).toEqual([200, 0]);
});

it("compares many routes less often, even if one question covers them all", async () => {
  const { node, run } = compare(500, [entry(1)], { areAlike: true });
  await run(11);
  node.questions = 0;
  await run(200);
  expect(node.questions).toBe(2);
});

it("asks about an offer without a choice while it asks whether all bridges choose alike", () => {
  const asked = [];
  const neverAnswers = (group) => new Promise<Pid[]>(() => asked.push(group));
  const comparisons = new Comparisons("pool", neverAnswers, async () => [], new FakeClock());
  const choice = { routes: "all", steps: ["0"] };
  const offers = [offer(1, { cost: 1, choice }), offer(2, { cost: 1, choice }), offer(3, { cost: 1 })];
  const bridges = new Map([[atom(OTHER.name), { revision: 1, isReady: true }]]);

  void comparisons.read({ offers: offers.map((own) => ({ ...own, since: 1 })), alike: 0 }, 1, bridges);
  expect(asked).toEqual([inPool("pool", 0), inPool("pool", 3)]);
});

it("reports the end of a flapping node's pause after it, although timers fire early", () => {
  const clock = new FakeClock();
  const early = { now: () => clock.now(), after: (ms, run) => clock.after(ms - 0.4, run) };
  const cluster = { id: "shop", connected: { seen: new Map() } };
  const reported: boolean[] = [];
  const flapping = new FlappingNodes(early, () => reported.push(flapping.hasAny));
  for (const type of ["down", "up", "down", "up"] as const) flapping.record(cluster, atom("a@h"), type);

  clock.advance(6000);
  expect(reported).toEqual([false]);
});
