// One history: builds the clusters and bridges, runs the workload with its faults, lets everything settle, and stops.
import { startBridge } from "@isthmus/bridge";
import { atom, type Term, Tuple, tuple } from "@isthmus/etf";
import { runInTurns } from "@isthmus/wire/internal";
import { Beam, type BeamHost, type BeamProcess } from "./beam.ts";
import { chooseFaults } from "./faults.ts";
import { History } from "./history.ts";
import { resetNetwork } from "./network.ts";
import { builtIn, Scope } from "./otp.ts";
import { random } from "./random.ts";
import { after, complete, now, resetTime, runFor, setWorking } from "./time.ts";
import { CLUSTERS, clusterOf, Topology } from "./topology.ts";
import { GROUP, Worker } from "./workload.ts";

const ACTIONS = [
  "send",
  "send",
  "call",
  "call",
  "monitor",
  "monitor",
  "demonitor",
  "link",
  "spawn",
  "broadcast",
];

export class World implements BeamHost {
  readonly history = new History();
  readonly topology = new Topology();
  readonly workers: Worker[] = [];
  readonly beams = new Map<string, Beam>();
  readonly scopes = new Map<Beam, Scope>();
  readonly bridges = [];
  readonly largeShare = random.pick([0, 0.15, 0.4]);
  readonly oversizedShare = random.chance(0.15) ? 0.03 : 0;
  /** The nodes that have the name `orders` when they start. Every cluster has at least one. */
  readonly servers = CLUSTERS.flatMap((id) => {
    const nodes = this.topology.nodes[id];
    return [random.pick(nodes), ...random.some(nodes, 0.4)];
  });
  /** Reloads and restarts of bridges run one after the other. */
  changes: Promise<unknown> = Promise.resolve();

  async run(): Promise<void> {
    resetTime(random.pick([0, 0.2, 0.5]));
    resetNetwork(random.pick([0, 0.03, 0.1]));
    for (const name of Object.values(this.topology.nodes).flat()) this.startNode(name);
    for (const index of this.topology.bridges().keys()) await complete(this.startBridge(index));
    await this.#untilCalm(150);

    const duration = random.pick([60, 200, 500]);
    const actions = ["call", ...random.some(ACTIONS, 0.7)];
    const active = random.some(this.workers, 0.6);
    for (let i = random.int(10, 45); i > 0; i--)
      after(duration * random.next(), () => this.#act(active, actions));
    for (const fault of chooseFaults()) after(duration * random.next(), () => fault(this));
    setWorking(true);
    await runFor(duration);
    this.history.endedAt = now;
    await complete(this.changes);
    await runFor(100);
    setWorking(false);
    await this.#untilCalm(320);
    // A handshake that a fault has interrupted takes seven seconds to time out.
    await runFor(16_000, () => this.isQuiet());
  }

  /** Runs until nothing has been noted for `ms`, and no signal is waiting for a connection. */
  async #untilCalm(ms: number): Promise<void> {
    const { trace } = this.history;
    const isWaiting = (bridge) => CLUSTERS.some((id) => bridge.router(id).pendingBytes > 0);
    for (
      let before = -1, rounds = 0;
      rounds < 60 && (trace.length > before || this.bridges.some(isWaiting));
      rounds++
    ) {
      before = trace.length;
      await runFor(ms);
    }
  }

  /** Whether every call has ended, and every monitor and link of a dead process has fired. */
  isQuiet(): boolean {
    return this.history.relations.every((relation) => !isOverdue(relation));
  }

  /** Ends every process. @returns how many links, monitors and requests the bridges still remember */
  async leftovers(): Promise<number> {
    const count = () => this.bridges.reduce((sum, bridge) => sum + bridge.status().relations, 0);
    for (const { process } of this.workers) process.behaviour = {};
    for (const { process } of this.workers) process.exit();
    for (let i = 0; i < 250 && count() > 0; i++) await runFor(40);
    return count();
  }

  async stop(): Promise<void> {
    await complete(Promise.all(this.bridges.map((bridge) => bridge.close())));
    for (const beam of this.beams.values()) beam.halt();
    // The scheduler is shared by all histories, so it must be idle before the next one starts.
    runInTurns(this, { step: () => true });
    await runFor(60);
  }

  startNode(name: string): void {
    const beam = new Beam(name, this);
    const scope = new Scope(beam, "pg");
    this.beams.set(name, beam);
    this.scopes.set(beam, scope);
    const isBilling = clusterOf(name) === "billing";
    const names = [this.servers.includes(name) ? "orders" : undefined, isBilling ? "stock" : undefined];
    for (const registered of names) {
      const { process } = new Worker(this, beam.spawn(registered));
      if (isBilling) scope.join(GROUP, process.pid);
    }
  }

  async startBridge(index: number): Promise<void> {
    const log = (fields, message: string): void => {
      const beam = this.beams.get(fields.node);
      if (message === "node connected" && beam?.isAlive) beam.hasMetBridge = true;
      if (fields.code === "INTERNAL_ERROR" || fields.err !== undefined)
        this.history.violate("no crash", `${message}: ${fields.err?.stack ?? fields.reason}`);
      else this.history.note(() => `bridge ${index}: ${message} ${JSON.stringify(fields)}`);
    };
    const logger = { debug: () => undefined, info: log, warn: log, error: log };
    this.bridges[index] = await startBridge({ ...this.topology.bridges()[index], logger });
  }

  #act(active: Worker[], actions: string[]): void {
    const alive = this.workers.filter(({ process }) => process.isAlive);
    const chosen = random.pick(active);
    const worker = chosen?.process.isAlive ? chosen : random.pick(alive);
    for (let i = random.int(1, 3); i > 0; i--) worker?.act(actions);
  }

  invalid(text: string): void {
    this.history.violate("valid signals", text);
  }

  undeliverable(message: Term): void {
    const payload = message instanceof Tuple ? message.elements.at(-1) : undefined;
    const sent = payload instanceof Tuple ? this.history.sent[payload.elements[0]] : undefined;
    sent?.arrivals.push({
      by: undefined,
      isUnregistered: this.history.faults.some(({ kind }) => kind === "unregister"),
      step: this.history.note(() => `#${sent.id} finds no process`, sent.from),
    });
  }

  execute(process: BeamProcess, [tag, module, name, args]): void {
    const mfa = `${module?.text}:${name?.text}/${args?.length}`;
    if (mfa === "jobs:run/1") {
      new Worker(this, process).runJob(tag, args[0]);
      return;
    }
    const result = builtIn(process.node, mfa, args);
    process.behaviour.reason = () =>
      result === undefined
        ? tuple(tag, atom("error"), atom("undef"), [])
        : tuple(tag, atom("return"), result);
    process.exit();
  }

  reaches(from: string, to: string): boolean {
    return clusterOf(from) === clusterOf(to);
  }
}

/** Whether a living process still waits for something that must come. */
export function isOverdue({ kind, owner, target, request, end }): boolean {
  // As in one cluster, nothing ends a call whose server loses its name between the monitor and the request.
  if (request?.arrivals[0]?.isUnregistered) return false;
  if (end !== undefined || !owner.process.isAlive) return false;
  return kind === "call" || kind === "spawn" || target?.process.isAlive === false;
}
