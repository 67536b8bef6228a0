import { FLAG } from "@isthmus/dist-handshake";
import { type Atom, Pid, type Reference, type Term, type Tuple } from "@isthmus/etf";
import type { IsthmusError } from "@isthmus/wire";
import { TermBody } from "../channel/body.ts";
import type { BodySource } from "../channel/frame-writer.ts";
import { coreError } from "../errors.ts";
import type { Connection } from "../net/connection.ts";
import { DirectBody, EncodedBody } from "./bodies.ts";
import type { ProcessContext } from "./context.ts";
import type { ExitReason } from "./exit-reason.ts";
import type { LocalLoop } from "./local-loop.ts";
import { spanToken } from "./spans.ts";
import { hasSmallLabel } from "./trace-token.ts";

/** A request to spawn `module:function(args)`. */
export interface SpawnRequest {
  readonly ref: Reference;
  readonly from: Pid;
  readonly groupLeader: Pid;
  readonly module: Atom;
  readonly function: Atom;
  readonly args: readonly Term[];
  readonly options: Term;
}

/** The interface through which signals are delivered to local processes. {@link Inbound} implements it. */
export interface LocalSignals {
  message(to: Pid, message: Term, token: Term | undefined): void;
  messageToName(to: Atom, message: Term, token: Term | undefined): void;
  messageToAlias(to: Reference, message: Term, token: Term | undefined): void;
  link(from: Pid, to: Pid): void;
  unlink(id: number | bigint | undefined, from: Pid, to: Pid): void;
  unlinkAck(id: number | bigint, from: Pid, to: Pid): void;
  exit(from: Pid, to: Pid, reason: Term): void;
  exit2(from: Pid, to: Pid, reason: Term): void;
  groupLeader(leader: Pid, to: Pid): void;
  monitor(from: Pid, to: Pid | Atom, ref: Reference): void;
  demonitor(from: Pid, to: Pid | Atom, ref: Reference): void;
  down(to: Pid, ref: Reference, reason: Term, from: Atom): void;
  spawnRequest(request: SpawnRequest, token: Term | undefined): void;
  spawnReply(to: Pid, ref: Reference, flags: number, result: Pid | Atom, from: Atom): void;
}

export interface OutboundOptions {
  readonly context: ProcessContext;
  readonly loop: LocalLoop;
  readonly local: () => LocalSignals;
  /** Called when connecting to a node has failed. The signals that were queued for that node are dropped. */
  readonly lost: (node: Atom, error: IsthmusError) => void;
  /**
   * How many messages may be queued for one node while we connect to it. Other kinds of signal do not count.
   */
  readonly maxQueuedPerNode: number;
}

type Write = (connection: Connection) => void;
type WriteBody = (connection: Connection, body: BodySource) => void;

/** The signals that are queued for one node while we connect to it. */
interface Queue {
  readonly writes: Write[];
  messages: number;
  /** The number of messages that were dropped because the queue was full. */
  dropped: number;
  /** How many of the messages are calls. A dropped call is not logged, because its caller gets an error. */
  calls: number;
}

/**
 * Sends the signals of local processes. A signal for a connected node is written immediately, and a signal
 * for an unconnected node is queued in order until that node is connected. A signal for a local process goes
 * through `LocalLoop`.
 *
 * We never open a connection just to send an answer, or to end a link or monitor. We also drop EXIT, UNLINK,
 * UNLINK_ID and UNLINK_ID_ACK if the receiving pid has an old creation, because a BEAM would treat them as a
 * protocol error.
 *
 * Encoding a term can run the application's code, such as a getter, in the middle of a frame. If that code
 * sends a signal, the signal is queued until the frame is complete.
 */
export class Outbound {
  readonly #context: ProcessContext;
  readonly #loop: LocalLoop;
  readonly #local: () => LocalSignals;
  readonly #lost: OutboundOptions["lost"];
  readonly #maxQueued: number;
  readonly #queues = new Map<Atom, Queue>();
  readonly #body = new DirectBody();
  #isWriting = false;
  /** Starts the queues that were created in the middle of a frame. */
  readonly #afterFrame: (() => void)[] = [];
  readonly #token = new TermBody();
  #loss: IsthmusError | undefined;

  constructor(options: OutboundOptions) {
    this.#context = options.context;
    this.#loop = options.loop;
    this.#local = options.local;
    this.#lost = options.lost;
    this.#maxQueued = options.maxQueuedPerNode;
  }

  get #self(): Atom {
    return this.#context.self;
  }

  /** Whether any signals are waiting for a node to be connected. */
  get waiting(): boolean {
    return this.#queues.size > 0;
  }

  /**
   * Returns the error that caused messages to be lost since the last call of this method, or undefined if no
   * message was lost.
   */
  takeLoss(): IsthmusError | undefined {
    const loss = this.#loss;
    this.#loss = undefined;
    return loss;
  }

  /**
   * Marks the last spawn request to `node` as fire-and-forget. If such a request is dropped, no caller gets
   * an error, so we log it as a lost message.
   */
  unanswered(node: Atom): void {
    const queue = this.#queues.get(node);
    if (queue !== undefined) queue.messages++;
  }

  /**
   * Marks the last message to `node` as a call. If a call is dropped, its caller gets the error, so we do not
   * log it.
   */
  countAsCall(node: Atom): void {
    const queue = this.#queues.get(node);
    if (queue !== undefined) queue.calls++;
  }

  /**
   * @param token the sender's `seq_trace` token, if any
   * @throws IsthmusError if the message cannot be encoded
   */
  send(from: Pid, to: Pid, message: Term, token?: Tuple): void {
    const node = to.node;
    if (node === this.#self) {
      this.#loop.push(() => this.#local().message(to, message, token));
      return;
    }
    this.#sendMessage(node, message, (opened, body) =>
      opened.signals.send(from, to, body, this.#tokenFor(opened, token)),
    );
  }

  /** @throws IsthmusError a code of `@isthmus/etf` */
  sendName(from: Pid, name: Atom, node: Atom, message: Term, token?: Tuple): void {
    if (node === this.#self) {
      this.#loop.push(() => this.#local().messageToName(name, message, token));
      return;
    }
    this.#sendMessage(node, message, (opened, body) =>
      opened.signals.sendName(from, name, body, this.#tokenFor(opened, token)),
    );
  }

  /**
   * Sends a message to an alias. The message is dropped if the peer does not support aliases.
   * @throws IsthmusError a code of `@isthmus/etf`
   */
  sendAlias(from: Pid, alias: Reference, message: Term, token?: Tuple): void {
    const node = alias.node;
    if (node === this.#self) {
      this.#loop.push(() => this.#local().messageToAlias(alias, message, token));
      return;
    }
    this.#sendMessage(node, message, (opened, body) => {
      if (opened.signals.aliases) opened.signals.sendAlias(from, alias, body, this.#tokenFor(opened, token));
    });
  }

  /**
   * Whether `node` can receive messages sent to an alias. The result is false only if the node is connected
   * and does not support aliases.
   */
  supportsAliases(node: Atom): boolean {
    const connection = node === this.#self ? undefined : this.#context.connection(node);
    return connection === undefined || connection.signals.aliases;
  }

  /** @throws IsthmusError a code of `@isthmus/etf` */
  exit2(from: Pid, to: Pid, reason: Term, token?: Tuple): void {
    if (to.node === this.#self) {
      this.#loop.push(() => this.#local().exit2(from, to, reason));
      return;
    }
    const body = new EncodedBody(reason);
    this.#whenConnected(to.node, (opened) =>
      opened.signals.exit2(from, to, body, this.#tokenFor(opened, token)),
    );
  }

  link(from: Pid, to: Pid): void {
    if (to.node === this.#self) this.#loop.push(() => this.#local().link(from, to));
    else this.#whenConnected(to.node, ({ signals }) => signals.link(from, to));
  }

  /**
   * @param settled called if no acknowledgement will come, because the peer never acknowledges an unlink or
   *   because the node of `to` has restarted
   */
  unlink(id: number, from: Pid, to: Pid, settled: () => void): void {
    if (to.node === this.#self) {
      this.#loop.push(() => this.#local().unlink(id, from, to));
      return;
    }
    this.#ifConnected(to.node, (connection) => {
      const present = connection.hasCreation(to.creation);
      if (present) connection.signals.unlink(id, from, to);
      if (!present || !connection.signals.acknowledgesUnlink) settled();
    });
  }

  unlinkAck(id: number | bigint, from: Pid, to: Pid): void {
    if (to.node === this.#self) this.#loop.push(() => this.#local().unlinkAck(id, from, to));
    else this.#ifCurrent(to, ({ signals }) => signals.unlinkAck(id, from, to));
  }

  /** Tells `to` that the linked process `from` has exited. */
  exit(from: Pid, to: Pid, reason: ExitReason, token?: Tuple): void {
    if (to.node === this.#self) this.#loop.push(() => this.#local().exit(from, to, reason.term));
    else
      this.#ifCurrent(to, (opened) =>
        opened.signals.exit(from, to, reason.body, this.#tokenFor(opened, token)),
      );
  }

  monitor(from: Pid, target: Pid | Atom, node: Atom, ref: Reference): void {
    if (node === this.#self) this.#loop.push(() => this.#local().monitor(from, target, ref));
    else this.#whenConnected(node, ({ signals }) => signals.monitor(from, target, ref));
  }

  demonitor(from: Pid, target: Pid | Atom, node: Atom, ref: Reference): void {
    if (node === this.#self) this.#loop.push(() => this.#local().demonitor(from, target, ref));
    else this.#ifConnected(node, ({ signals }) => signals.demonitor(from, target, ref));
  }

  /**
   * Tells `watcher` that a monitored process has exited.
   * @param from the pid or name by which the process was monitored
   * @param sender the process that exited, or undefined if the name was not registered
   */
  down(from: Pid | Atom, watcher: Pid, ref: Reference, reason: ExitReason, sender?: Pid): void {
    if (watcher.node === this.#self)
      this.#loop.push(() => this.#local().down(watcher, ref, reason.term, this.#self));
    else
      this.#ifConnected(watcher.node, ({ signals }) =>
        signals.down(from, watcher, ref, reason.body, sender ?? (from instanceof Pid ? from : 0)),
      );
  }

  groupLeader(from: Pid, leader: Pid, to: Pid): void {
    if (to.node === this.#self) this.#loop.push(() => this.#local().groupLeader(leader, to));
    else this.#whenConnected(to.node, ({ signals }) => signals.groupLeader(leader, to, from));
  }

  /**
   * @param unsupported called if the peer does not support SPAWN_REQUEST, as with some nodes that are not
   * BEAMs
   * @throws IsthmusError a code of `@isthmus/etf` when the arguments cannot be encoded
   */
  spawnRequest(node: Atom, request: SpawnRequest, unsupported: () => void): void {
    const token = spanToken(request.from);
    if (node === this.#self) {
      this.#loop.push(() => this.#local().spawnRequest(request, token));
      return;
    }
    const { ref, from, groupLeader, module, function: name, args, options } = request;
    // Copy into a plain array so that the arguments are encoded as a list. An array from @isthmus/client may
    // be marked as a tuple.
    const list = [...args];
    const mfa = { module, function: name, arity: args.length };
    const write: WriteBody = (opened, body) => {
      const traced = this.#tokenFor(opened, token);
      opened.signals.spawnRequest(ref, from, groupLeader, mfa, new TermBody().of(options), body, traced);
    };

    const connection = this.#open(node);
    if (connection !== undefined && supportsSpawn(connection)) {
      this.#writeNow(connection, list, write);
      return;
    }
    const encoded = new EncodedBody(list);
    this.#whenConnected(node, (opened) => (supportsSpawn(opened) ? write(opened, encoded) : unsupported()));
  }

  spawnReply(ref: Reference, to: Pid, flags: number, result: Pid | Atom): void {
    if (to.node === this.#self)
      this.#loop.push(() => this.#local().spawnReply(to, ref, flags, result, this.#self));
    else this.#ifConnected(to.node, ({ signals }) => signals.spawnReply(ref, to, flags, result));
  }

  /** Connects to `node` if necessary. */
  connect(node: Atom): void {
    if (node !== this.#self) this.#whenConnected(node, () => undefined);
  }

  #sendMessage(node: Atom, message: Term, write: WriteBody): void {
    const connection = this.#open(node);
    if (connection !== undefined) {
      this.#writeNow(connection, message, write);
      return;
    }
    const body = new EncodedBody(message);
    this.#enqueueMessage(node, (opened) => write(opened, body));
  }

  #writeNow(connection: Connection, term: Term, write: WriteBody): void {
    this.#isWriting = true;
    this.#body.term = term;
    try {
      write(connection, this.#body);
    } finally {
      this.#isWriting = false;
      this.#body.term = false;
      while (this.#afterFrame.length > 0) this.#afterFrame.shift()?.();
    }
  }

  /** Like a BEAM, we leave out the token if the peer cannot read its label. */
  #tokenFor({ signals }: Connection, token: Tuple | undefined): TermBody | undefined {
    if (token === undefined || !(signals.traceLabels || hasSmallLabel(token))) return undefined;
    return this.#token.of(token);
  }

  /** Writes a signal only if `to` has its node's current creation. */
  #ifCurrent(to: Pid, write: Write): void {
    this.#ifConnected(to.node, (connection) => {
      if (connection.hasCreation(to.creation)) write(connection);
    });
  }

  /**
   * Returns the open connection to `node`. Returns undefined if there is none, or if an earlier signal is
   * still queued or being written.
   */
  #open(node: Atom): Connection | undefined {
    if (this.#isWriting) return undefined;
    return this.#queues.size > 0 && this.#queues.has(node) ? undefined : this.#context.connection(node);
  }

  #whenConnected(node: Atom, write: Write): void {
    const connection = this.#open(node);
    if (connection !== undefined) write(connection);
    else this.#enqueue(node, write);
  }

  /**
   * Writes a signal only if the node is connected, or earlier signals are already waiting for the connection.
   * It never opens a connection.
   */
  #ifConnected(node: Atom, write: Write): void {
    if (this.#queues.has(node) || this.#context.connection(node) !== undefined)
      this.#whenConnected(node, write);
  }

  #enqueueMessage(node: Atom, write: Write): void {
    const queue = this.#queues.get(node);
    if (queue !== undefined && queue.messages >= this.#maxQueued) queue.dropped++;
    else this.#enqueue(node, write).messages++;
  }

  #enqueue(node: Atom, write: Write): Queue {
    const existing = this.#queues.get(node);
    if (existing !== undefined) {
      existing.writes.push(write);
      return existing;
    }
    const queue = { writes: [write], messages: 0, dropped: 0, calls: 0 };
    this.#queues.set(node, queue);
    const start = (): void =>
      this.#context.whenConnected(node, (connection, error) =>
        this.#connected(node, queue, connection, error),
      );
    if (this.#isWriting) this.#afterFrame.push(start);
    else start();
    return queue;
  }

  #connected(
    node: Atom,
    queue: Queue,
    connection: Connection | undefined,
    error: IsthmusError | undefined,
  ): void {
    const { messages, dropped, calls } = queue;
    if (connection === undefined) {
      this.#queues.delete(node);
      this.#lost(node, error as IsthmusError);
      this.#report(node, messages + dropped - calls, error as IsthmusError);
      return;
    }
    if (dropped > 0) this.#report(node, dropped, queueFull(node, this.#maxQueued));
    // A getter in an exit reason may add to the list, and the loop then writes those signals too.
    for (const write of queue.writes) write(connection);
    this.#queues.delete(node);
  }

  #report(node: Atom, messages: number, error: IsthmusError): void {
    if (messages <= 0) return;
    this.#loss ??= error;
    const { code, message: reason } = error;
    this.#context.logger.warn({ node: node.text, messages, code, reason }, "messages lost");
  }
}

function queueFull(node: Atom, limit: number): IsthmusError {
  const text = `More than ${limit} messages were queued while connecting to ${node.text}, so the rest were dropped. Await node.writable() between messages, or raise maxQueuedPerNode.`;
  return coreError("BACKLOG_EXCEEDED", text, { context: { node: node.text, limit } });
}

function supportsSpawn(connection: Connection): boolean {
  return (connection.flags & FLAG.SPAWN) !== 0n;
}
