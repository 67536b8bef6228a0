// Ordinary histories in which functions also stream. The promise is that a reader sees a prefix of the
// values, in order, and then either the true end or an error, and that no source outlives its reader.
// Some histories have dozens of streams to one node, whose readers may turn slow or lie about what they have
// taken. Only a liar's stream may fail for that.
import { SIZES, STREAM_PROTOCOL } from "@isthmus/core/internal";
import { Atom, atom, type Pid, type Reference, type Term, Tuple, tuple } from "@isthmus/etf";
import { referenceKey } from "@isthmus/etf/internal";
import { THRESHOLDS } from "../../src/router/flow/thresholds.ts";
import type { BeamProcess } from "./beam.ts";
import { mayBeUnready } from "./expected.ts";
import { random } from "./random.ts";
import { after, runFor } from "./time.ts";
import { bridgeName } from "./topology.ts";
import { World } from "./world.ts";

const { module: HELPER, function: RUN, more: MORE, stop: STOP, windowBatches: WINDOW } = STREAM_PROTOCOL;
/** The faults after which a stream may fail. A reload can move its route to other nodes. */
const DISTURBING = ["cut", "disconnect", "restart", "bridge", "freeze", "mirrors", "reload"];

const USUAL = { ...THRESHOLDS };

interface Stream {
  readonly label: string;
  readonly batches: number;
  readonly reader: BeamProcess;
  source?: BeamProcess;
  received: number;
  hasLied?: boolean;
  /** `done`, `halted`, or the reason of an error. */
  end?: string;
}

export class StreamWorld extends World {
  readonly #streams: Stream[] = [];

  override async start(): Promise<void> {
    await super.start();
    for (let i = random.int(2, 6); i > 0; i--) after(60 * random.next(), () => this.#read());

    THRESHOLDS.batchBytes = random.pick([2000, USUAL.batchBytes]);
    if (!random.chance(0.3)) return;
    const crowded = random.pick(this.topology.nodes.shop);
    for (let i = random.int(20, 50); i > 0; i--) after(20 * random.next(), () => this.#read(crowded));
  }

  override async settle(): Promise<void> {
    const isOpen = ({ end, reader, source }: Stream) =>
      (end === undefined && reader.isAlive) || source?.isAlive;
    await runFor(120_000, () => !this.#streams.some(isOpen));
    for (const stream of this.#streams.filter(isOpen)) {
      const what = stream.end === undefined && stream.reader.isAlive ? "never ends" : "still has its source";
      this.history.violate("streams end", `${stream.label} ${what}`);
    }

    const drops = this.replicas.flatMap(({ bridge }) =>
      bridge.status().clusters.flatMap(({ overLimit }) => Object.values(overLimit)),
    );
    const isDisturbed =
      drops.some((count) => count > 0) || this.history.faults.some(({ kind }) => DISTURBING.includes(kind));
    // `max_running` or `ready` may refuse a stream that has not started.
    const refusals = ["system_limit", ...(mayBeUnready(this.topology, this.history) ? ["noconnection"] : [])];
    const hasFailed = ({ end = "done", source, hasLied }: Stream) =>
      !hasLied && !["done", "halted"].includes(end) && (source !== undefined || !refusals.includes(end));
    for (const { label, end } of isDisturbed ? [] : this.#streams.filter(hasFailed))
      this.history.violate("true reasons", `${label} has ended with ${end}, although nothing has failed`);
    await super.settle();
  }

  override execute(process: BeamProcess, request: Term[]): void {
    if (request[1] === HELPER) this.#serve(process, request[0], request[3]);
    else super.execute(process, request);
  }

  #read(name = random.pick(this.topology.nodes.shop)): void {
    const node = this.beams.get(name);
    if (!node.isAlive) return;
    const reader = node.spawn();
    const id = this.#streams.length;
    const stream: Stream = {
      label: `stream ${id}`,
      batches: random.pick([0, 1, 5, 40, 40, 40]),
      reader,
      received: 0,
    };
    this.#streams.push(stream);
    const haltsAt = random.chance(0.4) ? random.int(0, 20) : Infinity;
    const [slowFrom, liesAt] = [0.3, 0.15].map((chance) =>
      random.chance(chance) ? random.int(1, 20) : Infinity,
    );
    const end = (how: string): void => {
      if (stream.end !== undefined) return;
      stream.end = how;
      this.history.note(() => `${stream.label} ends after ${stream.received} batches: ${how}`);
      reader.exit();
    };

    const alias = node.reference();
    let sender: Pid;
    node.monitors.set(referenceKey(alias), {
      process: reader,
      connection: undefined,
      ref: alias,
      onDown() {},
    });
    reader.behaviour.message = ({ elements: [, [number, , ofStream]] }) => {
      if (ofStream !== id || number < stream.received || sender === undefined)
        this.history.violate(
          "a prefix",
          `${stream.label} gets batch ${number} of stream ${ofStream} out of turn`,
        );
      if (number !== stream.received++) end("values_lost");
      else if (stream.received >= haltsAt) end("halted");
      else {
        stream.hasLied ||= stream.received === liesAt;
        const more = tuple(MORE, alias, stream.received === liesAt ? WINDOW + 1 : 1);
        const ms = stream.received > slowFrom ? 100 * (stream.received - slowFrom) : random.pick([0, 0, 10]);
        after(ms, () => reader.isAlive && reader.send(sender, more));
      }
    };
    const onReply = (): void => {
      sender = [...node.monitors.values()].find((one) => one.process === reader && one.target).target;
      if (haltsAt === 0) end("halted");
    };
    const onDown = (reason: Term): void => {
      const result = reason instanceof Tuple && reason.elements[1] === atom("return") && reason.elements[2];
      if (result === stream.received && result !== stream.batches)
        this.history.violate("the true end", `${stream.label} ends early in silence`);
      end(result === stream.received ? "done" : reason instanceof Atom ? reason.text : "error");
    };

    const bridge = bridgeName("shop", random.int(0, this.topology.size - 1));
    const args = [node.reference(), HELPER, RUN, [alias, atom("jobs"), atom("run"), [id]]];
    this.history.note(() => `${stream.label} opens on ${node.name}`);
    reader.spawn(bridge, "erpc", "execute_call", args, onReply, onDown);
  }

  /** A model of `isthmus_stream_sender`. */
  #serve(process: BeamProcess, tag: Term, [alias, , , [id]]: [Reference, Atom, Atom, [number]]): void {
    const stream = this.#streams[id];
    stream.source = process;
    const connection = process.node.connect(alias.node.text);
    let [sent, credit] = [0, WINDOW];
    const finish = (result: Term): void => {
      this.history.note(() => `the source of ${stream.label} ends after ${sent} batches`);
      process.behaviour.reason = () => tuple(tag, atom("return"), result);
      process.exit();
    };

    process.behaviour.message = ({ elements: [, , count] }) => {
      if (count === STOP) finish(Buffer.from("stopped"));
      else credit = Math.min(WINDOW, credit + count);
    };
    const step = (): void => {
      if (process.isAlive && connection.closedAt !== undefined) finish(Buffer.from("stopped"));
      if (process.isAlive && sent === stream.batches) finish(sent);
      if (!process.isAlive) return;

      for (let left = random.int(1, 8); left > 0 && credit > 0 && sent < stream.batches; left--, credit--) {
        const padding = Buffer.alloc(
          random.chance(this.largeShare) ? Math.max(2 * SIZES.largeTermBytes, 5000) : 1,
        );
        process.send(alias, tuple(alias, [sent++, true, id, padding]));
      }
      after(random.pick([0, 5, 20]), step);
    };
    step();
  }
}
