import { createHmac, randomBytes, randomInt, timingSafeEqual } from "node:crypto";
import { open, rename, rm, writeFile } from "node:fs/promises";
import { setImmediate } from "node:timers/promises";
import type { Atom } from "@isthmus/etf";
import { internWeakly } from "@isthmus/etf/raw";
import { type Clock, isIsthmusError, type Logger, silentLogger, type Timer } from "@isthmus/wire";
import { CreationMap, FIRST_INDEX, LAST_INDEX, type RemoteNode } from "../identity/creation-map.ts";
import type { ClusterNames } from "../identity/translator.ts";
import type { TakeoverOptions } from "../plan/options.ts";
import {
  FORMAT,
  KEY_BYTES,
  readState,
  type SavedClusters,
  type SavedNode,
  stateError,
} from "./saved-state.ts";

/** Indexes that the file reserves in advance: after a crash no index may be used for a second node. */
const RESERVED = 2 ** 20;
/**
 * How much the maxima of a range may have grown since the last write: `[position, growth]` for ids and serials of pids, and for
 * ports. References need none, because their words start at random.
 */
const GROWTH = [
  [1, 2 ** 21],
  [3, 2 ** 6],
  [5, 1],
  [7, 2 ** 21],
] as const;
const SAVE_MS = 10_000;
/** For a bridge that takes over: how often, and the most entries of a cluster, the newest. */
const PASS_ON_MS = 1_000;
const MAX_PASSED_ON = 500;
/** Kubernetes and Consul refuse a longer record, and with it the renewal of the lease. */
const MAX_PASSED_ON_BYTES = 200_000;
/** Entries that are looked at between two turns of the event loop. */
const PIECE = 512;
/** Reasons of the system that pass, unlike a wrong path. */
const PASSING = new Set(["ENOSPC", "EDQUOT", "EMFILE", "ENFILE", "ENOMEM", "EIO"]);

/**
 * The key of the seals, and the creation maps. A file keeps them, so that proxies stay valid after a restart. For a takeover the key
 * comes from a secret, and the maps from the last active bridge. Without both they start new, and older proxies are dead.
 */
export class StateFile {
  /** Where it is saved; undefined for nowhere. */
  path: string | undefined;
  readonly #takeover: TakeoverOptions | undefined;
  readonly #key: Buffer;
  readonly #saved: SavedClusters;
  readonly #maps = new Map<string, CreationMap<ClusterNames>>();
  #clusters: ReadonlyMap<string, ClusterNames> = new Map();
  /** What was saved last, and where. */
  #written = "";
  #problem: string | undefined;
  #timer: Timer | undefined;
  #logger: Logger = silentLogger;
  #saving: Promise<void> = Promise.resolve();

  /** @throws IsthmusError `STATE_FILE_FAILED` when the file exists and is not valid */
  constructor(path: string | undefined, takeover?: TakeoverOptions) {
    const saved = path === undefined ? undefined : readState(path);
    this.path = path;
    this.#takeover = takeover;
    if (takeover === undefined) {
      this.#key = saved === undefined ? randomBytes(KEY_BYTES) : Buffer.from(saved.key, "base64");
      this.#saved = saved?.clusters ?? {};
    } else {
      this.#key = createHmac("sha256", takeover.secret).update("isthmus proxy pids").digest();
      this.#saved = this.#passedOn(takeover.store.state) ?? saved?.clusters ?? {};
    }
  }

  /** The creation map of a cluster; empty until {@link StateFile.restore}. */
  map(cluster: string, self: Atom, limit: number): CreationMap<ClusterNames> {
    // a key for each cluster: a proxy works only in the cluster that received it
    const key = createHmac("sha512", this.#key).update(cluster).digest().subarray(0, KEY_BYTES);
    // a lease's record can be replaced by an older one: then the next index of its time would be used again
    const known = this.#takeover === undefined ? this.#saved[cluster]?.next : undefined;
    const lastIndex = known ?? randomInt(FIRST_INDEX, LAST_INDEX);
    const map = new CreationMap<ClusterNames>(self, key, lastIndex, limit);
    this.#maps.set(cluster, map);
    return map;
  }

  /** Restores the saved entries of clusters that are still configured. @param clusters may get more later */
  restore(clusters: ReadonlyMap<string, ClusterNames>): void {
    this.#clusters = clusters;
    for (const [id, map] of this.#maps) {
      const own = clusters.get(id) as ClusterNames;
      for (const [index, origin, node, creation, ...range] of this.#saved[id]?.nodes ?? []) {
        const cluster = clusters.get(origin);
        if (cluster === undefined) continue;
        for (const [at, growth] of GROWTH) range[at] = Math.min((range[at] as number) + growth, 0xffff_ffff);
        const sealed = !own.trusts(cluster);
        map.restore({
          index,
          cluster,
          node: internWeakly(node),
          creation,
          sealed,
          range: Uint32Array.from(range),
        });
      }
    }
  }

  /** Why the state cannot be saved; undefined while it can. */
  get problem(): string | undefined {
    return this.#problem;
  }

  /**
   * Saves now, and then at intervals when something has changed. A full disk is no reason not to start: saving is tried again.
   * @throws IsthmusError `STATE_FILE_FAILED`
   */
  async start(clock: Clock, logger: Logger): Promise<void> {
    this.#logger = logger;
    try {
      await this.#save();
    } catch (error) {
      const { code = "" } = ((error as Error).cause ?? {}) as NodeJS.ErrnoException;
      if (!PASSING.has(code)) throw error;
      this.#report(error);
      // the next run could read the same old file, and must not use the same indexes
      for (const map of this.#maps.values()) map.lastIndex = randomInt(FIRST_INDEX, LAST_INDEX);
    }
    const again = (): void => {
      this.#timer = clock.after(this.#takeover === undefined ? SAVE_MS : PASS_ON_MS, () => {
        this.#saving = this.#save().then(
          () => {
            this.#problem = undefined;
          },
          (error: unknown) => this.#report(error),
        );
        void this.#saving.then(() => this.#timer !== undefined && again());
      });
    };
    again();
  }

  /** Saves a last time. If that fails, the log says so: the bridge stops all the same. */
  async close(): Promise<void> {
    if (this.#timer === undefined) return;
    this.#timer.cancel();
    this.#timer = undefined;
    await this.#saving;
    await this.#save().catch((error: unknown) => this.#report(error));
  }

  #report(error: unknown): void {
    const { message } = error as Error;
    if (message === this.#problem) return;
    this.#problem = message;
    this.#logger.error(
      isIsthmusError(error) ? { code: error.code, reason: message } : { err: error },
      "state file not saved",
    );
  }

  async #save(): Promise<void> {
    const { path } = this;
    if (this.#takeover !== undefined) await this.#passOn(this.#takeover);
    if (path === undefined) return;
    const present = `${path} ${await this.#extent()}`;
    if (present === this.#written) return;
    const draft = `${path}.${process.pid}`;
    try {
      // a file of this name that another user has made could show the key
      await rm(draft, { force: true });
      const file = await open(draft, "wx", 0o600);
      try {
        await writeFile(file, this.#text());
        await file.sync();
      } finally {
        await file.close();
      }
      await rename(draft, path);
    } catch (cause) {
      await rm(draft, { force: true }).catch(() => undefined);
      throw stateError(path, "cannot be written", cause);
    }
    this.#written = present;
  }

  /** Differs after each change: entries only come and go, and their ranges only grow. */
  async #extent(): Promise<string> {
    const extents: string[] = [];
    for (const [id, map] of this.#maps) {
      let width = 0;
      for await (const piece of inPieces(map.entries))
        for (const { range } of piece)
          for (let at = 0; at < range.length; at += 2)
            width += (range[at + 1] as number) - (range[at] as number);
      extents.push(`${id} ${map.lastIndex} ${map.version} ${width}`);
    }
    return extents.join();
  }

  /** The text of the file, in parts that are made while the file is written. */
  async *#text(): AsyncGenerator<string> {
    yield `{"form":"${FORMAT}","key":"${this.#key.toString("base64")}","clusters":{`;
    let separator = "";
    for (const [id, map] of this.#maps) {
      yield `${separator}${JSON.stringify(id)}:{"next":${nextOf(map)},"nodes":[`;
      separator = "";
      for await (const piece of inPieces(map.entries)) {
        yield separator +
          this.#nodes(piece)
            .map((one) => JSON.stringify(one))
            .join();
        separator = ",";
      }
      yield "]}";
      separator = ",";
    }
    yield "}}";
  }

  #nodes(entries: readonly RemoteNode<ClusterNames>[]): SavedNode[] {
    const ids = new Map(Array.from(this.#clusters, ([id, cluster]) => [cluster, id]));
    return entries.map(({ index, cluster, node, creation, range }) => {
      return [index, ids.get(cluster) as string, node.text, creation, ...range];
    });
  }

  /** Leaves the newest entries for a bridge that takes over. */
  async #passOn({ store }: TakeoverOptions): Promise<void> {
    const newest = new Map<string, RemoteNode<ClusterNames>[]>();
    for (const [id, map] of this.#maps) {
      // a peer can mention any number of nodes: those that are connected come last, and stay
      const [connected, others]: [RemoteNode<ClusterNames>[], RemoteNode<ClusterNames>[]] = [[], []];
      for await (const piece of inPieces(map.entries))
        for (const one of piece) (isConnected(one) ? connected : others).push(one);
      newest.set(id, [...others, ...connected]);
    }
    let text = "";
    for (let limit = MAX_PASSED_ON; ; limit >>= 1) {
      const clusters = Array.from(this.#maps, ([id, map]) => {
        const entries = newest.get(id)!;
        const nodes = this.#nodes(entries.slice(Math.max(0, entries.length - limit)));
        return [id, { next: nextOf(map), nodes }] as const;
      });
      text = JSON.stringify(Object.fromEntries(clusters) satisfies SavedClusters);
      if (limit === 0 || Buffer.byteLength(text) <= MAX_PASSED_ON_BYTES) break;
    }
    store.state = `${this.#sign(text)} ${text}`;
  }

  /** What the last active bridge has left; undefined when another one than ours has written it. */
  #passedOn(state = ""): SavedClusters | undefined {
    const [signature = "", text = ""] = state.split(/ (.*)/s, 2);
    const [given, expected] = [Buffer.from(signature), Buffer.from(this.#sign(text))];
    if (given.length !== expected.length || !timingSafeEqual(given, expected)) return undefined;
    return JSON.parse(text) as SavedClusters;
  }

  #sign(text: string): string {
    return createHmac("sha256", this.#key).update(text).digest("base64");
  }
}

function isConnected({ cluster, node, creation }: RemoteNode<ClusterNames>): boolean {
  return cluster.creationOf(node) === creation;
}

/** An index that no node has had, and none will until the next save. */
function nextOf({ lastIndex }: CreationMap<ClusterNames>): number {
  return Math.min(LAST_INDEX, Math.ceil((lastIndex + RESERVED / 2) / RESERVED) * RESERVED);
}

/** Lets the event loop do other work after each piece. */
async function* inPieces<T>(items: Iterable<T>): AsyncGenerator<readonly T[]> {
  const all = [...items];
  for (let at = 0; at < all.length; at += PIECE) {
    if (at > 0) await setImmediate();
    yield all.slice(at, at + PIECE);
  }
}
