// A history of a pool in which one node or bridge stalls while another bridge stops or crashes. It adds these
// promises to those of `pool-world.ts`:
//
// - With a drain of ten seconds, a calling node's pause of up to four fails no call.
// - A bridge that has begun to stop never evicts the last one that serves. Nor does one whose partner at
//   the other site has gone. Any other eviction still happens.
// - A clean stop is never reported as a loss, and one slow node among several does not hide a crash.
import { DEFAULT_BRIDGE_LIMITS, MAX_BACKLOG_BYTES } from "../../src/plan/options.ts";
import { THRESHOLDS } from "../../src/router/flow/thresholds.ts";
import type { Beam } from "./beam.ts";
import { network } from "./network.ts";
import { PoolWorld } from "./pool-world.ts";
import { random } from "./random.ts";
import type { Replica } from "./replica.ts";
import { after, complete, now, runFor } from "./time.ts";
import { bridgeName, clusterOf } from "./topology.ts";

const MAX_PAUSE_MS = 4000;
/** The time in which the bridges read each other's state, or notice a loss. */
const READ_MS = 800;
const LOSS_MS = 3000;

export class StallWorld extends PoolWorld {
  // A node that resumes sends the calls of several seconds at once. A real bridge has room for them, but
  // the small budgets and lanes of some histories hold only a few.
  protected override readonly steadyWaitingBytes = DEFAULT_BRIDGE_LIMITS.maxWaitingBytes;

  protected override async disturb(): Promise<void> {
    THRESHOLDS.laneBytes = MAX_BACKLOG_BYTES;
    await runFor(READ_MS);
    const event = random.pick(["caller", "caller", "bridge", "bridge", "crash"]);
    const hasPairs = this.topology.hasSites && this.topology.size === 2;
    const gone = await (hasPairs && random.chance(0.5)
      ? this.#stopWhileFarBridgeStalls()
      : event === "caller"
        ? this.#stopWhileCallerPauses()
        : event === "bridge"
          ? this.#stopWhileBridgeStalls()
          : this.#crashWhileNodePauses());
    for (const replica of gone) await complete(replica.start());
    await this.untilReady();
  }

  /** The pause may begin before the stop, or just after the node has confirmed the withdrawal. */
  async #stopWhileCallerPauses(): Promise<Replica[]> {
    const stopping = this.#someOf(this.#nearReplicas());
    const pauseMs = MAX_PAUSE_MS * random.pick([1, random.next(), random.next()]);
    const pauseAt = 300 + random.pick([-300, 30, 300]) * random.next();
    const caller = random.pick(this.callers());
    after(pauseAt, () => this.#pause(caller, pauseMs));

    await runFor(300);
    await this.#stop(stopping, pauseMs);
    await runFor(pauseMs + LOSS_MS);
    this.#expectNoLoss(stopping);
    return stopping;
  }

  async #stopWhileBridgeStalls(): Promise<Replica[]> {
    const stalled = random.pick(this.#nearReplicas());
    const others = this.#nearReplicas().filter((replica) => replica !== stalled);
    const stopping = random.chance(0.6) ? others : [random.pick(others)];
    const stallMs = random.pick([700, 1800, 3000]);
    // The stalled bridge finds its nodes silent, and another site may give up on it.
    this.excused.push([now - 200, now + stallMs + LOSS_MS]);
    this.history.fault("freeze", `${stalled.label} stalls for ${stallMs} ms`);
    stalled.freeze(stallMs);

    await runFor(400 * random.next());
    const { trace } = this.history;
    const since = trace.length;
    // These calls keep the bridges running until an eviction is due.
    for (const replica of stopping) this.straggle(replica, 1300);
    const isLast = stopping.length === others.length;
    // If only the stalled bridge can take over the broadcasts, the stop waits for it instead of losing them.
    await this.#stop(stopping, isLast ? stallMs : 0);
    await runFor(stallMs + LOSS_MS);

    const hasEvicted = ({ label }: Replica): boolean =>
      trace.slice(since).some(({ text }) => text().startsWith(`${label}: pool bridge evicted`));
    if (isLast && stopping.some(hasEvicted))
      this.history.violate("the last bridge is spared", `a stopping bridge evicted ${stalled.label}`);
    if (!isLast && stallMs > 1500 && !others.some(hasEvicted))
      this.history.violate("a frozen bridge is evicted", `nobody evicted ${stalled.label}`);
    this.#expectNoLoss(stopping);
    return stopping;
  }

  /** The stopped bridge's partner keeps running, but can carry nothing. */
  async #stopWhileFarBridgeStalls(): Promise<Replica[]> {
    const stopping = random.pick(this.#nearReplicas());
    const far = this.replicas.filter(({ clusters }) => clusters.includes("billing"));
    const [useless, stalled] = far[0].index === stopping.index ? far : far.toReversed();
    await this.#stop([stopping]);
    await runFor(READ_MS);

    const stallMs = random.pick([1800, 3000]);
    const { trace } = this.history;
    const since = trace.length;
    this.excused.push([now - 200, now + stallMs + LOSS_MS]);
    this.history.fault("freeze", `${stalled.label} stalls for ${stallMs} ms`);
    stalled.freeze(stallMs);
    await runFor(stallMs + LOSS_MS);

    if (trace.slice(since).some(({ text }) => text().startsWith(`${useless.label}: pool bridge evicted`)))
      this.history.violate(
        "the last bridge is spared",
        `a bridge without a partner evicted ${stalled.label}`,
      );
    return [stopping];
  }

  async #crashWhileNodePauses(): Promise<Replica[]> {
    const crashing = random.pick(this.replicas);
    const cluster = random.pick(crashing.clusters);
    const nodes = [...this.beams.values()].filter(({ name }) => clusterOf(name) === cluster);
    const pauseMs = random.pick([600, 2000, 8000]);
    this.excused.push([now - 200, now + pauseMs + 2 * LOSS_MS]);
    if (nodes.length > 1) this.#pause(random.pick(nodes), pauseMs);

    await runFor(500 * random.next());
    this.history.fault("bridge", `crash: ${crashing.label}`);
    await complete(crashing.crash());
    // The loss must show in time, and must stay when the node resumes with its old list.
    for (const ms of [LOSS_MS, pauseMs]) {
      await runFor(ms);
      for (const observer of this.#neighbours([crashing]))
        if (!lostBy(observer).includes(bridgeName(cluster, crashing.index)))
          this.history.violate("a crash is a loss", `${observer.label} does not miss ${crashing.label}`);
    }
    return [crashing];
  }

  /** A stop at another site does not wait for our callers, so only the bridges of their own site stop. */
  #nearReplicas(): Replica[] {
    return this.replicas.filter(({ clusters }) => clusters.includes("shop"));
  }

  /** One bridge, or two of three. */
  #someOf(replicas: readonly Replica[]): Replica[] {
    const chosen = random.pick(replicas);
    return random.chance(0.3) ? replicas.filter((replica) => replica !== chosen) : [chosen];
  }

  #neighbours(gone: readonly Replica[]): Replica[] {
    return this.replicas.filter((one) => !gone.includes(one) && one.clusters[0] === gone[0].clusters[0]);
  }

  async #stop(replicas: readonly Replica[], pauseMs = 0): Promise<void> {
    this.history.fault("bridge", `stop: ${replicas.map(({ label }) => label).join(", ")}`);
    await complete(Promise.all(replicas.map((one, i) => this.drain(one, i * 30 * random.next(), pauseMs))));
  }

  /**
   * The node's callers go on choosing from the list that it had, and their calls leave when it resumes. That
   * is what a real node does with the work that became due during its pause.
   */
  #pause(node: Beam, ms: number): void {
    this.history.fault("stall", `${node.name} pauses for ${ms.toFixed(0)} ms`);
    node.busyUntil = now + ms;
    for (const { socket } of node.connections.values())
      if (network.sockets.has(socket)) socket.stalledUntil = socket.other.stalledUntil = now + ms;
  }

  #expectNoLoss(stopped: readonly Replica[]): void {
    const names = stopped.flatMap(({ clusters, index }) => clusters.map((id) => bridgeName(id, index)));
    for (const observer of this.#neighbours(stopped))
      for (const name of lostBy(observer).filter((lost) => names.includes(lost)))
        this.history.violate("a clean stop is no loss", `${observer.label} has lost ${name}`);
  }
}

function lostBy({ bridge }: Replica): string[] {
  return bridge.status().pool.clusters.flatMap(({ lost }) => lost);
}
