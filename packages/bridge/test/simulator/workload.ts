// The processes on the model nodes. They call, cast, monitor, link, broadcast and exit at random, and record it all in the history.
// Every payload is `{Id, Sender, OtherActor, OtherPid, Padding}`, so processes learn pids from each other as real ones do.
import { SIZES } from "@isthmus/core/internal";
import { Atom, atom, equals, ImproperList, Pid, Reference, type Term, Tuple, tuple } from "@isthmus/etf";
import { pidKey } from "@isthmus/etf/raw";
import type { Address, BeamProcess } from "./beam.ts";
import type { Actor, Relation, Sent } from "./history.ts";
import { random } from "./random.ts";
import { now } from "./time.ts";
import { bridgeName, clusterOf, MAX_MESSAGE_BYTES, otherCluster } from "./topology.ts";
import type { World } from "./world.ts";

export const GROUP = atom("all");

const show = (to: Address): string =>
  `${to instanceof Pid ? "a pid" : to instanceof Reference ? "an alias" : to.name.text} at ${to.node.text}`;

export class Worker implements Actor {
  readonly label: string;
  readonly process: BeamProcess;
  readonly index: number;
  readonly #world: World;
  /** The processes of the other cluster that it has learned of, by the pid that it was given. */
  readonly #known = new Map<string, { pid: Pid; worker: Worker }>();
  readonly #monitors: { ref: Reference; relation: Relation }[] = [];
  readonly #links = new Map<string, Relation>();
  readonly #calls = new Map<number, Relation>();

  constructor(world: World, process: BeamProcess) {
    this.#world = world;
    this.process = process;
    this.index = world.workers.push(this) - 1;
    this.label = `${process.node.name.split("@")[0]}.p${this.index}`;
    process.behaviour = {
      message: (message) => this.#receive(message as Tuple),
      exit: (from, reason) => this.#linkEnded(from, reason),
      unlinked: (from) => this.#linkEnded(from, atom("removed")),
      reason: (_connection, to) => tuple(atom("bye"), this.#payload("exit", to)),
    };
  }

  get #cluster(): string {
    return clusterOf(this.process.node.name);
  }

  /** Does one thing. Processes tend to stay with one receiver, because races need several signals between the same two. */
  act(actions: readonly string[]): void {
    if (this.#last === undefined || random.chance(0.3)) this.#last = this.#chooseAddress();
    const to = this.#last;
    const action = random.pick(actions);
    if (action === "send") for (let i = random.int(1, 3); i > 0; i--) this.send(to);
    else if (action === "call") this.call(to);
    else if (action === "monitor") this.#monitor(to);
    else if (action === "demonitor") this.#demonitor();
    else if (action === "link" && to instanceof Pid) this.#toggleLink(to);
    else if (action === "spawn" && this.#cluster === "shop") this.#spawn();
    else if (action === "broadcast") this.#broadcast();
  }

  #last: Address | undefined;

  send(to: Address): Sent {
    const payload = this.#payload("message", to);
    this.process.send(to, tuple(atom(random.pick(["$gen_cast", "note"])), payload));
    return this.#world.history.sent.at(-1);
  }

  call(to: Address): Relation {
    const relation = this.#relate("call", to);
    const ref = this.process.monitor(to, (reason) => this.#end(relation, reason));
    const request = this.#payload("call", to);
    relation.request = this.#world.history.sent.at(-1);
    this.#calls.set(ref.words[0], relation);
    const from = tuple(this.process.pid, new ImproperList([atom("alias")], ref));
    this.process.send(to, tuple(atom("$gen_call"), from, request));
    return relation;
  }

  /** Sends to the processes that monitor it, or else to anyone. */
  sendToWatchers(): void {
    const watchers = [...this.process.watchers.values()].filter(({ pid }) => this.#whoIs(pid) !== undefined);
    for (const { pid } of watchers) for (let i = random.int(1, 2); i > 0; i--) this.send(pid);
    if (watchers.length === 0) this.act(["send"]);
  }

  exit(): void {
    this.#world.history.note(() => `${this.label} exits`, this);
    this.process.exit();
  }

  /** Runs as the process of an `erpc` call. It may send its caller messages before it returns. */
  runJob(tag: Term, request: Term): void {
    const sent = this.#take(request);
    const caller = (request as Tuple).elements[1] as Pid;
    this.spawnedBy = this.#world.history.relations.find((one) => one.request === sent);
    for (let i = random.pick([0, 0, 1, 2]); i > 0; i--) this.send(caller);
    this.process.behaviour.reason = (connection) => {
      const result = this.#payload("exit", caller, connection);
      return tuple(tag, atom("return"), result);
    };
    this.process.exit();
  }

  spawnedBy: (Relation & { firstSignal?: number }) | undefined;

  #chooseAddress(): Address {
    if (this.#known.size > 0 && random.chance(0.55)) return random.pick([...this.#known.values()]).pid;
    const { topology } = this.#world;
    const mirror = topology.mirrorOf(random.pick(topology.nodes[otherCluster(this.#cluster)]));
    const node = mirror !== undefined && random.chance(0.3) ? mirror : bridgeName(this.#cluster);
    const name = this.#cluster === "shop" && random.chance(0.3) ? "stock" : "orders";
    return { name: atom(name), node: atom(node) };
  }

  #monitor(to: Address): void {
    const relation = this.#relate("monitor", to);
    const ref = this.process.monitor(to, (reason) => this.#end(relation, reason));
    relation.number = ref.words[0];
    this.#monitors.push({ relation, ref });
  }

  #demonitor(): void {
    const monitor = this.#monitors.pop();
    if (monitor === undefined) return;
    this.process.demonitor(monitor.ref);
    this.#end(monitor.relation, atom("removed"));
  }

  #toggleLink(to: Pid): void {
    const known = this.#links.get(pidKey(to));
    if (known === undefined) {
      if (this.process.links.has(pidKey(to))) return;
      this.#links.set(pidKey(to), this.#relate("link", to));
      this.process.link(to);
    } else if (random.chance(0.3)) {
      this.process.unlink(to);
      this.#linkEnded(to, atom("removed"));
    }
  }

  #linkEnded(from: Pid, reason: Term): void {
    const relation = this.#links.get(pidKey(from));
    this.#links.delete(pidKey(from));
    if (relation !== undefined) this.#end(relation, reason);
    else if (reason instanceof Tuple) this.#take(reason.elements.at(-1));
  }

  #spawn(): void {
    const { topology, history } = this.#world;
    const mirror = topology.mirrorOf(random.pick(topology.nodes.billing));
    const node = atom(mirror !== undefined && random.chance(0.3) ? mirror : bridgeName("shop"));
    const to = { name: atom("erpc"), node };
    const relation = this.#relate("spawn", to);
    const args = [this.process.node.reference(), atom("jobs"), atom("run"), [this.#payload("spawn", to)]];
    relation.request = history.sent.at(-1);
    const onReply = () => {
      if (relation.firstSignal !== undefined)
        history.violate(
          "spawn reply first",
          `#${relation.firstSignal} arrived before the spawn reply of its sender`,
          this,
        );
      history.note(() => `${this.label} gets the spawn reply for #${relation.request.id}`, this);
    };
    this.process.spawn(node.text, "erpc", "execute_call", args, onReply, (reason) =>
      this.#end(relation, reason),
    );
  }

  #broadcast(): void {
    for (const pid of this.#world.scopes.get(this.process.node).members(GROUP))
      this.process.send(pid, tuple(atom("note"), this.#payload("broadcast", pid)));
  }

  #relate(kind: Relation["kind"], to: Address): Relation {
    const { history } = this.#world;
    const target = this.#whoIs(to);
    const step = history.note(
      () => `${this.label} starts a ${kind} of ${target?.label ?? ""} ${show(to)}`,
      this,
    );
    const relation = { kind, owner: this, to, target, step };
    history.relations.push(relation);
    return relation;
  }

  #end(relation: Relation, reason: Term): void {
    if (relation.end !== undefined) return;
    const isOwnReason = reason instanceof Tuple && ["bye", "return"].includes(reason.elements.at(-2)?.text);
    const how = isOwnReason ? "exited" : reason instanceof Atom ? reason.text : "error";
    const text = () =>
      `${this.label}'s ${relation.kind} of ${relation.target?.label ?? ""} ${show(relation.to)} ends: ${how}`;
    relation.end = { how, at: now, step: this.#world.history.note(text, this) };
    if (isOwnReason) this.#take(reason.elements.at(-1));
  }

  #whoIs(to: Address): Worker | undefined {
    return to instanceof Pid ? this.#known.get(pidKey(to))?.worker : undefined;
  }

  /** Records a signal that is about to be sent. @returns what it carries */
  #payload(kind: Sent["kind"], to: Address, connection = this.process.node.connect(to.node.text)): Term {
    const { history, largeShare, oversizedShare } = this.#world;
    const id = history.sent.length;
    const receiver = this.#whoIs(to);
    const isOversized = kind === "message" && random.chance(oversizedShare);
    const isLarge = random.chance(largeShare);
    const padding = isOversized
      ? Buffer.alloc(MAX_MESSAGE_BYTES + 1000)
      : Array.from({ length: isLarge ? random.int(1, 3) * (SIZES.largeTermBytes / 4) : 0 }, () => 1000);
    const size = isOversized ? " (oversized)" : isLarge ? " (large)" : "";
    const step = history.note(
      () => `${this.label} sends ${kind} #${id}${size} to ${receiver?.label ?? ""} ${show(to)}`,
      this,
    );
    const watchedBy = [...this.process.watchers.values()]
      .filter(({ pid, as }) => as instanceof Pid && to instanceof Pid && equals(pid, to))
      .map(({ ref }) => ref.words[0]);
    history.sent.push({
      id,
      kind,
      from: this,
      to,
      receiver,
      connection,
      step,
      at: now,
      watchedBy,
      isOversized,
      arrivals: [],
    });
    const other = random.pick([{ worker: this, pid: this.process.pid }, ...this.#known.values()]);
    return tuple(id, this.process.pid, other.worker.index, other.pid, padding);
  }

  #receive({ elements }: Tuple): void {
    const [tag, from] = elements;
    this.#take(elements.at(-1));
    if (tag === atom("$gen_call")) {
      const replyTag = from.elements[1];
      this.process.send(replyTag.tail, tuple(replyTag, this.#payload("reply", replyTag.tail)));
    } else if (tag instanceof ImproperList) {
      this.process.demonitor(tag.tail);
      this.#end(this.#calls.get(tag.tail.words[0]), atom("answered"));
    }
  }

  /** Records that a payload has arrived, and learns the pids in it. */
  #take(payload: Term): Sent {
    const { history, workers } = this.#world;
    const [id, senderPid, otherIndex, otherPid] = (payload as Tuple).elements;
    const sent = history.sent[id];
    const sender = sent.from as Worker;
    sent.arrivals.push({ by: this, step: history.note(() => `${this.label} receives #${id}`, this, sender) });
    if (sender.spawnedBy?.owner === this) sender.spawnedBy.firstSignal ??= id;
    this.#learn(sender, senderPid);
    this.#learn(workers[otherIndex], otherPid);
    return sent;
  }

  #learn(worker: Worker, pid: Pid): void {
    const { history, topology } = this.#world;
    const isLocal = worker.#cluster === this.#cluster;
    const { isAlive, hasMetBridge } = worker.process.node;
    // A node that halts before the bridge has connected to it never gets a mirror.
    const isMirrored = topology.isTrusted && (isAlive || hasMetBridge);
    // A bridge that has restarted no longer knows the pids that it gave out.
    const isPromised = (isLocal || isMirrored) && !history.faults.some(({ kind }) => kind === "bridge");
    if (isPromised && !equals(pid, worker.process.pid))
      history.violate(
        "stable identity",
        `${this.label} got a pid of ${worker.label} as one of ${pid.node.text}`,
        this,
        worker,
      );
    if (!isLocal && worker.spawnedBy === undefined) this.#known.set(pidKey(pid), { pid, worker });
  }
}
