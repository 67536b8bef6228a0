// The applications in the histories of `healing-world.ts` and `client-world.ts`. The shop calls and
// broadcasts, billing has the servers and the members of the exported groups, and clients subscribe.
import { atom, type Term, tuple } from "@isthmus/etf";
import { Beam, type BeamHost, type BeamProcess } from "./beam.ts";
import { Otp } from "./otp.ts";
import { random } from "./random.ts";
import { Scope } from "./scope.ts";
import { sleep } from "./time.ts";

export const GROUPS = [atom("news"), atom("rooms")];
export const ORDERS = atom("orders");
export const PUB_SUB = "Shop.PubSub";
export const PUB_SUB_SCOPE = "Elixir.Phoenix.PubSub";
const WORKER = atom("Elixir.Shop.PubSub.Adapter");
const TOPIC = "orders";
/** This many groups make a list of about 15 KB. */
const SESSIONS = 300;

interface NodeHost extends BeamHost {
  readonly topology: { readonly isCrowded?: boolean };
}

/** A node that keeps its name when it restarts. */
export class HealingNode {
  readonly name: string;
  readonly cluster: string;
  beam: Beam;
  otp: Otp;
  /** The members of the exported groups, with the numbers of the broadcasts that they have received. */
  members: { process: BeamProcess; group: Term; received: Term[] }[] = [];
  /** The process that is in all the groups that are not exported. */
  sessions: BeamProcess | undefined;
  /** Called with each function that the node runs for a bridge or client, and each list that it sends. */
  readonly onQuestion = new Set<(kind: "function" | "list") => void>();
  /** For each connection, how often each scope process behind it has asked for the large list. */
  largeLists = new WeakMap<object, Map<number, number>>();
  readonly #host: NodeHost;

  constructor(name: string, cluster: string, host: NodeHost) {
    this.name = name;
    this.cluster = cluster;
    this.#host = host;
  }

  get serves(): boolean {
    return this.beam.names.has(ORDERS);
  }

  /** @param lateMs for how long the node accepts connections before its application has started */
  async start(lateMs: number): Promise<void> {
    this.beam = new Beam(this.name, this.#host);
    this.otp = new Otp(this.beam, (process, { tag }) => {
      process.behaviour.reason = () => tuple(tag, atom("return"), 1);
      process.exit();
    });
    this.otp.phase = "starting";
    this.killScope("pg");

    await sleep(lateMs);
    this.startScope("pg");
    if (this.cluster === "shop") this.startScope(PUB_SUB_SCOPE);
    else this.serve();
    this.otp.phase = "started";
  }

  execute(process: BeamProcess, request: Term[]): void {
    this.otp.execute(process, request);
    for (const listener of [...this.onQuestion]) listener("function");
  }

  serve(): void {
    const server = this.beam.spawn(ORDERS.text);
    server.behaviour.message = ({ elements: [, from] }) =>
      server.send(from.elements[0], tuple(from.elements[1], atom(this.name)));
  }

  killScope(name: string): void {
    this.otp.scopes[name]?.kill();
    delete this.otp.scopes[name];
    if (name !== "pg") return;
    // A new scope has to be asked again.
    this.largeLists = new WeakMap();
    this.members = [];
    this.sessions = undefined;
  }

  startScope(name: string): void {
    const scope = new Scope(this.beam, name);
    this.otp.scopes[name] = scope;
    scope.onList = (to, connection) => {
      if (name === "pg" && this.sessions !== undefined && connection !== undefined) {
        const counts = this.largeLists.get(connection) ?? new Map();
        this.largeLists.set(connection, counts.set(to.id, (counts.get(to.id) ?? 0) + 1));
      }
      for (const listener of [...this.onQuestion]) listener("list");
    };

    if (name === PUB_SUB_SCOPE)
      scope.join(WORKER, (this.beam.names.get(WORKER) ?? this.beam.spawn(WORKER.text)).pid);
    if (name !== "pg" || this.cluster !== "billing") return;
    for (let i = random.int(0, 2); i > 0; i--) this.addMember();
    if (!this.#host.topology.isCrowded) return;
    this.sessions = this.beam.spawn();
    for (let i = 0; i < SESSIONS; i++) scope.join(tuple(atom("session"), i), this.sessions.pid);
  }

  addMember(): void {
    if (this.otp.scopes.pg === undefined) return;
    const member = { process: this.beam.spawn(), group: random.pick(GROUPS), received: [] };
    member.process.behaviour.message = (number) => member.received.push(number);
    this.members.push(member);
    this.otp.scopes.pg.join(member.group, member.process.pid);
  }

  removeMember(): void {
    for (const { process } of this.members.splice(random.int(0, this.members.length - 1), 1))
      this.otp.scopes.pg.leave(process.pid);
  }

  endSessions(): void {
    if (this.sessions !== undefined) this.otp.scopes.pg.leave(this.sessions.pid);
    this.sessions = undefined;
  }

  /** Does what `Phoenix.PubSub.broadcast` does for other nodes. */
  publish(number: number): void {
    const sender = this.beam.spawn();
    const message = tuple(atom("forward_to_local"), Buffer.from(TOPIC), number, atom(PUB_SUB_SCOPE));
    for (const pid of this.otp.scopes[PUB_SUB_SCOPE].members(WORKER)) sender.send(pid, message);
    sender.exit();
  }
}

/** A real client with one subscription. */
export class Subscriber {
  readonly client;
  readonly received: number[] = [];
  /** Why the subscription has ended, which it never should. */
  ending: string | undefined;

  constructor(client) {
    this.client = client;
    const events = client.subscribe(PUB_SUB, TOPIC, { onGap: () => undefined });
    const read = async (): Promise<void> => {
      for await (const number of events) this.received.push(number);
    };
    read().then(
      () => (this.ending = "no error"),
      ({ code }) => (this.ending = code),
    );
    // Waiting for this makes the client look for the server in a second way. Other errors only end the wait.
    events.ready().catch(({ code }) => {
      if (code === "PUBSUB_MISSING") this.ending = code;
    });
  }
}
