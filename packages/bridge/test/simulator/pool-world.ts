// One history of a pool: two or three bridges, at one site or two, carry steady calls and broadcasts while they are upgraded, scaled
// down, crash or are cut off. An orderly stop may cost nothing. A crash or a cut may cost what was sent within the promised time.
import { startBridge } from "@isthmus/bridge";
import { atom, type Pid, type Term, tuple } from "@isthmus/etf";
import { pidKey } from "@isthmus/etf/raw";
import { runInTurns } from "@isthmus/wire/internal";
import { Beam, type BeamHost, type BeamProcess, COOKIES } from "./beam.ts";
import { History } from "./history.ts";
import { network, resetNetwork, Wire } from "./network.ts";
import { builtIn, Scope } from "./otp.ts";
import { random } from "./random.ts";
import { after, complete, now, resetTime, runFor } from "./time.ts";
import { clusterOf } from "./topology.ts";

const [ORDERS, NEWS] = [atom("orders"), atom("news")];
const SUBNETS = { shop: "127.1.0", billing: "127.2.0" };
const FOREVER_MS = 600_000;

/** One bridge of the pool. At two sites, the bridges with the same index are a pair. */
interface Replica {
  readonly index: number;
  readonly clusters: string[];
  bridge?;
  acceptor?;
  wires: Wire[];
}

export class PoolWorld implements BeamHost {
  readonly history = new History();
  readonly topology = {
    size: random.int(2, 3),
    hasSites: random.chance(0.35),
    mode: random.pick(["members", "fan_out"]),
    callers: random.int(1, 2),
    events: Array.from({ length: random.int(1, 3) }, () =>
      random.pick(["upgrade", "upgrade", "scale down", "crash", "cut off"]),
    ),
  };
  readonly #beams: Beam[] = [];
  readonly #scopes = new Map<Beam, Record<string, Scope>>();
  readonly #packets = new Map<object, number>();
  readonly #replicas: Replica[] = [];
  /** The periods in which calls may fail and broadcasts may be lost. */
  readonly #excused: [from: number, to: number][] = [];
  #stops = 0;
  #isWorking = true;

  async run(): Promise<void> {
    const { size, hasSites, callers, events } = this.topology;
    resetTime(0);
    resetNetwork(0);
    this.#serve(this.#startNode("billing", 1));
    const shop = Array.from({ length: callers }, (_, i) => this.#startNode("shop", i + 1));
    for (const clusters of hasSites ? [["billing"], ["shop"]] : [["shop", "billing"]])
      for (let index = 0; index < size; index++) this.#replicas.push({ index, clusters, wires: [] });
    for (const replica of this.#replicas) await this.#start(replica);
    await this.#untilReady();
    for (const beam of shop) this.#work(beam);
    for (const event of events) {
      await runFor(random.pick([0, 0, 300]) * random.next());
      await this.#disturb(event);
    }
    await runFor(100);
    this.#isWorking = false;
    await runFor(300);
    this.#check();
  }

  async leftovers(): Promise<number> {
    return this.#replicas.reduce((sum, { bridge }) => sum + bridge.status().relations, 0);
  }

  async stop(): Promise<void> {
    this.#isWorking = false;
    await complete(Promise.all(this.#replicas.map(({ bridge }) => bridge?.close())));
    for (const beam of this.#beams) beam.halt();
    runInTurns(this, { step: () => true });
    await runFor(60);
  }

  async #disturb(event: string): Promise<void> {
    const replica = random.pick(this.#replicas);
    const neighbour = this.#replicas.find((one) => one !== replica && one.clusters === replica.clusters);
    const chosen = event === "scale down" && this.topology.size > 2 ? [replica, neighbour] : [replica];
    this.history.fault(event, `${event}: bridge ${replica.index} of ${replica.clusters}`);
    if (event === "crash") {
      this.#excused.push([now - 100, now + 250]);
      for (const wire of replica.wires) wire.cut();
      for (const socket of this.#socketsOf(replica)) socket.cut();
      // its connections are gone, so an orderly close tells nobody anything more
      await complete(replica.bridge.close());
    } else if (event === "cut off") {
      this.#excused.push([now - 100, now + 1500]);
      const ends = [...replica.wires, ...this.#socketsOf(replica)];
      for (const end of ends) end.stalledUntil = end.other.stalledUntil = now + FOREVER_MS;
      await runFor(2000);
      await complete(replica.bridge.close());
      for (const end of ends) end.cut();
      for (const wire of replica.wires) wire.stalledUntil = wire.other.stalledUntil = 0;
    } else await complete(Promise.all(chosen.map((one, i) => this.#drain(one, i * 30 * random.next()))));
    replica.acceptor = undefined;
    await runFor(20 + 200 * random.next());
    for (const one of chosen) await this.#start(one);
    await this.#untilReady();
  }

  async #drain({ bridge }: Replica, delay: number): Promise<void> {
    await new Promise<void>((resolve) => after(delay, resolve));
    const since = now;
    this.#stops++;
    await bridge.drain(10_000);
    await bridge.close();
    if (now - since > 2000) this.history.violate("a quick stop", `the stop took ${now - since} ms`);
  }

  /** Waits as a rolling upgrade does. The next event may follow at once. */
  async #untilReady(): Promise<void> {
    const isReady = ({ bridge }: Replica): boolean =>
      bridge.status().pool.clusters.every(({ listedOn, unready }) => listedOn > 0 && unready === undefined);
    const isListed = (beam: Beam): boolean =>
      clusterOf(beam.name) === "billing" ||
      (this.#members(beam, "isthmus", ORDERS).length === this.topology.size &&
        this.#members(beam, "pg", NEWS).length > 0);
    for (
      const end = now + 10_000;
      !(this.#beams.every(isListed) && this.#replicas.every(isReady));
      await runFor(25)
    )
      if (now > end) throw new Error("The pool did not become ready.");
  }

  #nameOf({ index }: Replica, cluster: string): string {
    return `${cluster}_bridge${index}@${SUBNETS[cluster]}.9`;
  }

  #socketsOf(replica: Replica) {
    return replica.clusters.flatMap((id) =>
      this.#beams.flatMap(({ connections }) => connections.get(this.#nameOf(replica, id))?.socket ?? []),
    );
  }

  async #start(replica: Replica): Promise<void> {
    const cluster = (id: string) =>
      replica.clusters.includes(id)
        ? {
            node: this.#nameOf(replica, id),
            cookie: COOKIES,
            hosts: this.#beams.map(({ name }) => name).filter((name) => clusterOf(name) === id),
            resolver: async ({ name, host }) => ({ host, port: network.ports.get(name), highVersion: 6 }),
          }
        : { site: id };
    const log = (fields, message: string): void => {
      if (fields.code === "INTERNAL_ERROR" || fields.err)
        this.history.violate("no crash", `${message}: ${fields.err?.stack}`);
      if (message === "pool bridge evicted" && !this.topology.events.includes("cut off"))
        this.history.violate("no false eviction", JSON.stringify(fields));
      this.history.note(
        () => `bridge ${replica.index} of ${replica.clusters}: ${message} ${JSON.stringify(fields)}`,
      );
    };
    const way = { from: "shop", to: "billing" };
    replica.wires = [];
    replica.bridge = await complete(
      startBridge({
        pool: {},
        clusters: { shop: cluster("shop"), billing: cluster("billing") },
        routes: [{ ...way, name: "orders", ...(replica.clusters.includes("billing") && { nodes: ["*"] }) }],
        groups: [{ ...way, groups: ["news"], mode: this.topology.mode }],
        ...(this.topology.hasSites && { trunk: this.#trunk(replica) }),
        logger: { debug: () => undefined, info: log, warn: log, error: log },
      }),
    );
    replica.acceptor = network.acceptor;
  }

  #trunk(replica: Replica) {
    const site = { secret: "a secret that both sites share", backoff: { firstMs: 20, maxMs: 100 } };
    if (replica.clusters[0] === "billing")
      return { site: "billing", listen: { port: 1 }, sites: { shop: site } };
    const far = this.#replicas[replica.index];
    const open = async (): Promise<Wire> => {
      if (far.acceptor === undefined || far.wires.some(({ stalledUntil }) => stalledUntil > now))
        throw new Error("connection refused");
      const [dialing, accepting] = [new Wire(), new Wire()];
      [dialing.other, accepting.other] = [accepting, dialing];
      replica.wires = [dialing];
      far.wires = [accepting];
      far.acceptor.take(accepting);
      return dialing;
    };
    return { site: "shop", sites: { billing: { ...site, open: [open] } } };
  }

  // ---- the workload

  #startNode(cluster: string, number: number): Beam {
    const beam = new Beam(`${cluster}${number}@${SUBNETS[cluster]}.${number}`, this);
    this.#beams.push(beam);
    this.#scopes.set(beam, { pg: new Scope(beam, "pg") });
    return beam;
  }

  #members(beam: Beam, scope: string, group: Term): Pid[] {
    return this.#scopes.get(beam)[scope]?.members(group) ?? [];
  }

  #serve(beam: Beam): void {
    const [server, subscriber] = [beam.spawn("orders"), beam.spawn()];
    const arrived = (id: number) => this.history.sent[id].arrivals.push({ by: undefined, step: 0 });
    subscriber.behaviour.message = arrived;
    this.#scopes.get(beam).pg.join(NEWS, subscriber.pid);
    server.behaviour.message = ({
      elements: [
        ,
        {
          elements: [pid, tag],
        },
        id,
      ],
    }) => {
      arrived(id);
      after(20 * random.next(), () => server.send(pid, tuple(tag, id)));
    };
  }

  #work(beam: Beam): void {
    if (!this.#isWorking) return;
    after(15 + 25 * random.next(), () => this.#work(beam));
    const process = beam.spawn();
    const record = (kind: string) => {
      const sent = { id: this.history.sent.length, kind, at: now, arrivals: [], end: "no answer" };
      this.history.sent.push(sent);
      return sent;
    };
    const broadcast = record("broadcast");
    for (const member of this.#members(beam, "pg", NEWS)) process.send(member, broadcast.id);

    const call = record("call");
    const end = (how: string): void => {
      call.end = how;
      process.exit();
    };
    const node = random.pick(this.#members(beam, "isthmus", ORDERS))?.node;
    if (node === undefined) {
      end("an empty list");
      return;
    }
    const ref = process.monitor({ name: ORDERS, node }, (reason) => end(`${reason.text} at ${node.text}`));
    process.behaviour.message = () => end("answered");
    process.send({ name: ORDERS, node }, tuple(atom("$gen_call"), tuple(process.pid, ref), call.id));
  }

  #check(): void {
    const { history } = this;
    const text = ({ kind, id, at }) => `${kind} #${id}, sent at ${at.toFixed(1)} ms`;
    const promised = history.sent.filter(
      ({ at }) => !this.#excused.some(([from, to]) => from <= at && at <= to),
    );
    const twice = history.sent.find(({ arrivals }) => arrivals.length > 1);
    if (twice) history.violate("at most once", text(twice));
    const failed = promised.find(({ kind, end }) => kind === "call" && end !== "answered");
    if (failed) history.violate("no failed call", `${text(failed)}: ${failed.end}`);
    // the network may deliver the two messages of a swap separately, and one broadcast can fall between them
    const lost = promised.filter(({ kind, arrivals }) => kind === "broadcast" && arrivals.length === 0);
    if (lost.length > this.#stops * this.topology.callers)
      history.violate("no lost broadcast", lost.map(text).join("; "));
  }

  // ---- what the pool asks of a node

  execute(process: BeamProcess, request: Term[]): void {
    if (request[0] === atom("infinity")) {
      this.#sleep(process);
      return;
    }
    const [tag, module, name, args] = request;
    const result = this.#call(process.node, `${module.text}:${name.text}/${args.length}`, args);
    process.behaviour.reason = () =>
      result === undefined
        ? tuple(tag, atom("error"), atom("badarg"), [])
        : tuple(tag, atom("return"), result);
    process.exit();
  }

  /** `timer:sleep(infinity)`, linked to the process that spawned it. It does not trap exits. */
  #sleep(process: BeamProcess): void {
    const [{ connection, pid }] = process.watchers.values();
    process.links.set(pidKey(pid), { connection, pid });
    process.behaviour.exit = (_from, reason) => {
      process.behaviour.reason = () => reason;
      process.exit();
    };
  }

  #call(node: Beam, mfa: string, [first, second]: Term[]): Term | undefined {
    switch (mfa) {
      case "pg:start/1":
        this.#scopes.get(node)[first.text] ??= new Scope(node, first.text);
        return tuple(atom("ok"), node.names.get(first).pid);
      case "pg:get_members/2":
        return this.#members(node, first.text, second);
      case "erlang:nodes/1":
        return [...node.connections.keys()].map((name) => atom(name));
      case "erlang:register/2":
        if (node.names.has(first) || !node.processes.has(second.id)) return undefined;
        node.names.set(first, node.processes.get(second.id));
        this.history.note(() => `${node.name}: the seat is taken`);
        return true;
      case "erlang:whereis/1":
        return node.names.get(first)?.pid ?? atom("undefined");
      case "erlang:disconnect_node/1":
        if (node.connections.has(first.text)) node.close(node.connections.get(first.text));
        return true;
      case "net_kernel:node_info/2": {
        const socket = node.connections.get(first.text)?.socket;
        if (socket === undefined) return tuple(atom("error"), atom("bad_node"));
        if (!this.#packets.has(socket)) {
          this.#packets.set(socket, 0);
          socket.on("data", () => this.#packets.set(socket, this.#packets.get(socket) + 1));
        }
        return tuple(atom("ok"), this.#packets.get(socket));
      }
      default:
        return builtIn(node, mfa, [first, second]);
    }
  }

  invalid(text: string): void {
    this.history.violate("valid signals", text);
  }

  undeliverable(): void {}

  reaches(from: string, to: string): boolean {
    return clusterOf(from) === clusterOf(to);
  }
}
