// One history of a pool. It begins like any other, with the same workload and faults. Then the bridges carry
// steady calls and broadcasts while they are upgraded, scaled down, crash or freeze. An orderly stop may cost
// nothing. A crash or a freeze may cost what was sent within the promised time. An operator may also stop a
// bridge before another one is ready. That may lose traffic, but no broadcast may ever arrive twice.
import { atom, tuple } from "@isthmus/etf";
import type { Beam } from "./beam.ts";
import { nodesOf } from "./expected.ts";
import type { Relation } from "./history.ts";
import { network } from "./network.ts";
import { random } from "./random.ts";
import type { Replica } from "./replica.ts";
import { after, complete, now, runFor } from "./time.ts";
import { bridgeName, clusterOf, roomOf, Topology } from "./topology.ts";
import { GROUP, Worker } from "./workload.ts";
import { World } from "./world.ts";

const ORDERS = atom("orders");
/** A bridge whose connections were cut several times stays off the list for up to 30 s. */
const READY_MS = 50_000;
/** The manual says that a hold ends when the other bridge has not done better for ten minutes. */
const HOLD_MS = 10 * 60_000;
/** Another bridge had the server at a better priority, or on an earlier node of a `first_up` route. */
const HELD_FOR_MOVED_SERVER = /only at priority|cannot serve \S+ to \S+ on \S+, although/;

export class PoolWorld extends World {
  /** The periods in which calls may fail and broadcasts may be lost. */
  protected readonly excused: [from: number, to: number][] = [];
  /** The least `maxWaitingBytes` under the steady traffic. */
  protected readonly steadyWaitingBytes: number = 20_000;
  /**
   * For each piece of the steady traffic, when it was sent and a function that says what went wrong with it.
   */
  readonly #steady: { at: number; rule: string; by: Worker; problem(): string | undefined }[] = [];
  /** The callers on which the current stop may still hand the groups over. */
  #maySwap = new Set<Beam>();
  #isWorking = false;

  constructor() {
    super(new Topology(true));
  }

  override async start(): Promise<void> {
    await super.start();
    await this.untilReady();
  }

  override async run(): Promise<void> {
    await super.run();
    if (this.history.violations.length > 0) return;
    // A stopping bridge would wait for the links and monitors of the first part.
    for (const worker of this.workers) if (worker.process.isAlive) worker.letGo();
    // A bridge takes up to a second to notice that a living process has lost its name.
    if (this.history.faults.some(({ kind }) => kind === "unregister")) await runFor(1500);
    // The smallest budget holds only four signals, so it would refuse calls while no bridge is disturbed.
    if (this.topology.maxWaitingBytes < this.steadyWaitingBytes) {
      this.topology.maxWaitingBytes = this.steadyWaitingBytes;
      await complete(Promise.all(this.replicas.map((replica) => replica.reload())));
    }
    await this.untilReady();
    // The promised times assume a network without delays of its own.
    network.jitter = 0;
    this.#startWork();
    for (let i = random.int(1, 2); i > 0; i--) {
      await runFor(random.pick([0, 0, 300]) * random.next());
      this.#maySwap = new Set(this.callers());
      await this.disturb();
    }
    await runFor(100);
    if (random.chance(0.5)) await this.#stopWithoutWaiting();
    this.#isWorking = false;
    await this.settle();
    for (const { at, rule, by, problem } of this.#steady)
      if (problem() !== undefined && !this.excused.some(([from, to]) => from <= at && at <= to))
        this.history.violate(rule, `${problem()}, sent at ${at.toFixed(1)} ms`, by);
    if (this.history.logged.has("pool bridge evicted") && !this.history.faults.some(mayEvict))
      this.history.violate("no false eviction", "a healthy bridge was evicted");
  }

  override stop(): Promise<void> {
    this.#isWorking = false;
    return super.stop();
  }

  /** One event under the steady traffic. It ends with a pool that is complete and ready. */
  protected async disturb(): Promise<void> {
    const event = random.pick(["upgrade", "upgrade", "scale down", "crash", "freeze"]);
    const replica = random.pick(this.replicas);
    const neighbour = this.replicas.find((one) => one !== replica && one.clusters === replica.clusters);
    const chosen = event === "scale down" && this.topology.size > 2 ? [replica, neighbour] : [replica];
    this.history.fault(event === "freeze" ? event : "bridge", `${event}: ${replica.label}`);
    if (event === "crash") {
      // A trunk waits for its other end to come back, so to the callers' site a crash at the far site looks
      // like a freeze.
      const isFar = !replica.clusters.includes("shop");
      this.excused.push([now - 200, now + (isFar ? 1500 : 250)]);
      await complete(replica.crash());
    } else if (event === "freeze") {
      this.excused.push([now - 200, now + 1500]);
      replica.freeze();
      await runFor(2000);
      await complete(replica.crash());
    } else await complete(Promise.all(chosen.map((one, i) => this.drain(one, i * 30 * random.next()))));
    await runFor(20 + 200 * random.next());
    for (const one of chosen) await complete(one.start());
    await this.untilReady();
  }

  /** Stops all other bridges of the callers' site while one bridge starts or reconnects. */
  async #stopWithoutWaiting(): Promise<void> {
    const replicas = this.replicas.filter(({ clusters }) => clusters.includes("shop"));
    const returning = random.pick(replicas);
    const others = replicas.filter((replica) => replica !== returning);
    const event = random.pick(["starts", "reconnects"]);
    // Calls that are still in flight belong to the earlier events, which excuse less.
    this.#isWorking = false;
    await runFor(300);
    this.excused.push([now, Infinity]);
    this.#startWork();

    this.history.fault("bridge", `the others stop while ${returning.label} ${event}`);
    if (event === "starts") await complete(returning.crash());
    else returning.disconnect();

    const stops = others.map(async ({ bridge }) => {
      await sleep(300 * random.next());
      await bridge.drain(10_000);
      await bridge.close();
    });
    await runFor(20 + 300 * random.next());
    if (event === "starts") await complete(returning.start());
    await complete(Promise.all(stops));

    this.#isWorking = false;
    for (const replica of others) await complete(replica.start());
    await this.untilReady();
  }

  /**
   * A caller that has read the list earlier keeps using a bridge for a while after that bridge has begun to
   * stop.
   */
  protected straggle({ index }: Replica, forMs = 800): void {
    const beam = random.pick(this.callers());
    const by = new Worker(this, beam.spawn(), { largeShare: 0, oversizedShare: 0 });
    for (let ms = 0; ms < forMs; ms += 100)
      after(ms, () => {
        const call = by.call({ name: this.#name(beam).name, node: atom(bridgeName("shop", index)) });
        const problem = () => (call.end?.how === "answered" ? undefined : "a late call was not answered");
        this.#steady.push({ at: now, rule: "no failed call", by, problem });
      });
  }

  /** @param pauseMs for how much longer the stop must wait for a paused caller or its only successor */
  protected async drain(replica: Replica, delay: number, pauseMs = 0): Promise<void> {
    const { bridge, clusters } = replica;
    await sleep(delay);
    if (clusters.includes("shop") && random.chance(0.3)) this.straggle(replica);
    const since = now;
    await bridge.drain(10_000);
    await bridge.close();
    // A call whose server lost its name never ends, and the bridge rightly waits for it.
    const isAwaited = this.history.sent.some(({ arrivals }) => arrivals[0]?.isUnregistered);
    if (now - since > 2000 + pauseMs && !isAwaited)
      this.history.violate("a quick stop", `the stop took ${now - since} ms`);
  }

  /** Waits as a rolling upgrade does. The next event may follow at once. */
  protected async untilReady(): Promise<void> {
    const isReady = ({ bridge }: Replica): boolean =>
      bridge.status().pool.clusters.every(({ listedOn, unready }) => listedOn > 0 && unready === undefined);
    const isListed = (beam: Beam): boolean =>
      this.#bridgesFor(beam).length === this.topology.size &&
      (this.otp.get(beam).scopes.pg.members(GROUP).length > 0 || this.members().length === 0);
    const isHeld = ({ bridge }: Replica): boolean =>
      bridge.status().pool.clusters.some(({ unready }) => HELD_FOR_MOVED_SERVER.test(unready ?? ""));

    const since = now;
    while (!(this.callers().every(isListed) && this.replicas.every(isReady))) {
      // A bridge is held if a server moved while it started. That was before this wait.
      const allowedMs = this.replicas.some(isHeld) ? HOLD_MS : READY_MS;
      if (now - since > allowedMs) throw new Error("The pool did not become ready.");
      await runFor(now - since > READY_MS ? 5000 : 25);
    }
  }

  protected callers(): Beam[] {
    return [...this.beams.values()].filter(({ name }) => clusterOf(name) === "shop");
  }

  /**
   * The name that the steady calls go to. It is `orders`, unless that name has moved to a node outside its
   * route.
   */
  #name(caller: Beam) {
    const { topology, beams } = this;
    const nodes = nodesOf(topology.routing, topology, caller.name, "orders");
    const isServed = nodes.some(({ node }) => beams.get(node).names.has(ORDERS));
    return isServed
      ? { name: ORDERS, group: ORDERS }
      : { name: atom(roomOf(nodes[0].node)), group: tuple(atom("cluster"), atom("billing")) };
  }

  #bridgesFor(caller: Beam) {
    return this.otp.get(caller).scopes.isthmus?.members(this.#name(caller).group) ?? [];
  }

  #startWork(): void {
    this.#isWorking = true;
    for (const beam of this.callers()) this.#work(beam);
  }

  /**
   * Every few milliseconds, a new process broadcasts and then makes a call through one of the listed bridges.
   */
  #work(beam: Beam): void {
    if (!this.#isWorking) return;
    after(25 + 40 * random.next(), () => this.#work(beam));
    const by = new Worker(this, beam.spawn(), { largeShare: 0, oversizedShare: 0 });
    const expect = (rule: string, problem: () => string | undefined) =>
      this.#steady.push({ at: now, rule, by, problem });
    const { parts, members } = by.broadcast();
    const missed = () =>
      members.find((one) => !parts.some(({ arrivals }) => arrivals.some((it) => it.by === one)));
    // A node removes the old bridge's members and adds the new ones in two steps, and one broadcast can fall
    // between them.
    const isInSwap = parts.length === 0 && this.#maySwap.delete(beam);
    if (!isInSwap)
      expect("no lost broadcast", () => missed() && `a broadcast did not reach ${missed().label}`);
    const node = random.pick(this.#bridgesFor(beam))?.node;
    let call: Relation | undefined;
    // A caller may be descheduled between reading the list and making the call.
    after(80 * random.next(), () => {
      call = node && by.call({ name: this.#name(beam).name, node });
    });
    const outcome = () => (call === undefined ? "an empty list" : (call.end?.how ?? "no answer"));
    expect("no failed call", () => (outcome() === "answered" ? undefined : `a call ended with ${outcome()}`));
  }
}

function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => after(ms, resolve));
}

/** A connection that delivers nothing for a while looks like a frozen bridge. */
function mayEvict({ kind }): boolean {
  return kind === "freeze" || kind === "stall";
}
