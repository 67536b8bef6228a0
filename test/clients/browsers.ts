// The visitors of examples/service. Each checks what it gets, and reconnects as an EventSource does.
import { once } from "node:events";
import { Agent, type IncomingMessage, request } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

/** About 1 MB, which is more than the sockets and the streams on the way can hold. */
const SLOW_DAYS = 1000;
const FAST_DAYS = 100;
const RECONNECT_MS = 3000;

/** A web server. Unlike TCP on loopback, a Unix socket cannot hold megabytes for each slow reader. */
export interface WebServer {
  readonly socketPath: string;
  isStopping: boolean;
}

interface Pace {
  readonly slowBytesPerMs: number;
  /** A fast reader takes its history at full speed, and asks for it again after this time. */
  readonly fastPauseMs: number;
}

interface Event {
  readonly event: string;
  readonly id?: string;
  readonly data: string;
}

export class Browsers {
  /** What a load balancer would choose for a new request. */
  server: WebServer;
  readonly failures: string[] = [];
  readonly counts = { calls: 0, days: 0, done: 0, interrupted: 0, cut: 0, prices: 0, lists: 0 };
  /** The server from which each reader has got its latest value. */
  readonly #sources = new Map<number, WebServer>();
  readonly #leaving = new AbortController();
  /** Calls keep their connections, so that they do not wait behind the readers that are connecting. */
  readonly #agent = new Agent({ keepAlive: true });
  readonly #visits: Promise<void>[] = [];
  readonly #pace: Pace;

  constructor(server: WebServer, pace: Pace) {
    this.#pace = pace;
    this.server = server;
  }

  /** A third of the readers are fast, a third are slow, and a third wait for events that hardly come. */
  addReaders(count: number): void {
    const { fastPauseMs } = this.#pace;
    for (let reader = 0; reader < count; reader++) {
      if (reader % 3 === 0) this.#repeat(fastPauseMs, () => this.#readHistory(reader, FAST_DAYS, false));
      else if (reader % 3 === 1) this.#repeat(RECONNECT_MS, () => this.#readHistory(reader, SLOW_DAYS, true));
      else if (reader % 2 === 0) this.#repeat(RECONNECT_MS, () => this.#watchPrice(reader));
      else this.#repeat(RECONNECT_MS, () => this.#followOrders(reader));
    }
  }

  addCallers(count: number): void {
    for (let caller = 0; caller < count; caller++)
      this.#repeat(500, async () => {
        await this.#call("GET", "/quote?item=book");
        await this.#call("POST", `/orders?item=sticker&customer=buyer${caller}`);
      });
  }

  /** Counts the readers whose latest value has come from this server. */
  servedBy(server: WebServer): number {
    return [...this.#sources.values()].filter((source) => source === server).length;
  }

  /** Closes the subscriptions, and reads each history that is open to its end at full speed. */
  async leave(): Promise<void> {
    this.#leaving.abort();
    await Promise.all(this.#visits);
    this.#agent.destroy();
  }

  #repeat(pauseMs: number, visit: () => Promise<void>): void {
    const visits = async (): Promise<void> => {
      await sleep(Math.random() * pauseMs);
      while (!this.#leaving.signal.aborted) {
        await visit().catch((error) => this.failures.push(String(error)));
        await sleep(pauseMs);
      }
    };
    this.#visits.push(visits());
  }

  async #call(method: string, path: string): Promise<void> {
    const response = await open(this.server, { method, path, agent: this.#agent });
    const body = await text(response);
    if (response.statusCode !== 200 || !(JSON.parse(body).cents > 0))
      throw new Error(`${method} ${path.split("?")[0]} got ${response.statusCode} ${body}`);
    this.counts.calls++;
  }

  async #readHistory(reader: number, days: number, isSlow: boolean): Promise<void> {
    let last = 0;
    for (;;) {
      const headers = last === 0 ? {} : { "last-event-id": last };
      const options = { path: `/history?item=item${reader}&days=${days}`, headers };
      const ending = await this.#read(reader, options, isSlow, ({ event, id, data }) => {
        if (event !== "day" || Number(id) !== ++last || JSON.parse(data).split("\n").length !== 97)
          throw new Error(`A history had "${event}" ${id} in place of day ${last}.`);
        this.counts.days++;
      });
      if (ending === "done" && last === days) return;
      if (ending !== "interrupted" && ending !== "cut")
        throw new Error(`A history ended with "${ending}" after ${last} of ${days} days.`);
      if (this.#leaving.signal.aborted && ending === "interrupted")
        throw new Error("A history was interrupted although nothing was being replaced.");
      await sleep(RECONNECT_MS);
    }
  }

  async #watchPrice(reader: number): Promise<void> {
    const options = { path: `/price?item=item${reader}`, signal: this.#leaving.signal };
    const ending = await this.#read(reader, options, false, () => this.counts.prices++);
    if (ending !== "interrupted" && ending !== "left") throw new Error(`A price ended with "${ending}".`);
  }

  /** This response has no last event, so only its server's stop may end it. */
  async #followOrders(reader: number): Promise<void> {
    const { server } = this;
    const options = { path: `/events?customer=reader${reader}`, signal: this.#leaving.signal };
    const ending = await this.#read(reader, options, false, () => this.counts.lists++);
    if (ending !== "left" && !server.isStopping) throw new Error(`The orders ended with "${ending}".`);
  }

  /** Returns how the response has ended. */
  async #read(reader: number, options, isSlow: boolean, onEvent: (event: Event) => void): Promise<string> {
    const { server } = this;
    let ending = "nothing";
    try {
      const response = await open(server, options);
      if (response.statusCode !== 200) return `status ${response.statusCode}`;
      for await (const event of this.#eventsOf(response, isSlow)) {
        if (["done", "interrupted", "failed"].includes(event.event)) ending = event.event;
        else onEvent(event);
        if (ending === "nothing") this.#sources.set(reader, server);
      }
    } catch (error) {
      if (options.signal?.aborted) return "left";
      // A server that stops cannot wait for a slow reader to get to the last event. HTTP reports the cut.
      if (error.code !== "ECONNRESET" || !server.isStopping) throw error;
      ending = "cut";
    }
    if (ending in this.counts) this.counts[ending]++;
    return ending;
  }

  async *#eventsOf(response: IncomingMessage, isSlow: boolean): AsyncIterable<Event> {
    let rest = "";
    for await (const chunk of response.setEncoding("utf8")) {
      const blocks = (rest + chunk).split("\n\n");
      rest = blocks.pop()!;
      for (const block of blocks) yield Object.fromEntries(block.split("\n").map((line) => line.split(": ")));
      if (isSlow && !this.#leaving.signal.aborted) await sleep(chunk.length / this.#pace.slowBytesPerMs);
    }
  }
}

async function open({ socketPath }: WebServer, options: object): Promise<IncomingMessage> {
  const sent = request({ socketPath, agent: false, ...options }).end();
  const [response] = await once(sent, "response");
  // From here on, the response reports the errors.
  sent.on("error", () => undefined);
  return response;
}
