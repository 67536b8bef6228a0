// A cluster with a service, the nodes of another one that use it, and between them a bridge, two with a
// trunk, or nothing. Used by the tests and by bench/fairness.mjs, so it needs neither vitest nor a build.
import { type ChildProcess, fork, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { startEpmdServer } from "@isthmus/epmd-client";
import { freePort } from "../support/free-port.ts";
import { atom, connectRaw, elements, int, type RawPeer, ref, split, tuple } from "../support/raw-peer.ts";
import type { Misbehaviour, Place } from "./misbehaviours.ts";
import { Others } from "./others.ts";
import type { Modules, Role } from "./program.ts";

const HOST = "127.0.0.1";
const TARGET = `billing1@${HOST}`;
const BRIDGE = `bridge@${HOST}`;
const PROGRAM = fileURLToPath(new URL("program.ts", import.meta.url));

export interface SceneOptions extends Pick<Place, "erl" | "ebin" | "count"> {
  /**
   * What is between the nodes and the service: a bridge, two with a trunk, or nothing, as within one cluster.
   */
  readonly way: "bridge" | "trunk" | "plain";
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly modules: Modules;
}

/** Everything runs, and ten nodes make their calls. */
export class Scene {
  readonly others: Others;
  readonly #stops: readonly (() => Promise<unknown>)[];
  readonly #bridges: readonly ChildProcess[];
  readonly #rogues: ChildProcess;
  readonly #target: ChildProcess;
  readonly #observer: RawPeer;
  #asked = 0;

  static async start(options: SceneOptions): Promise<Scene> {
    const stops: (() => Promise<unknown>)[] = [];
    try {
      return await start(options, stops);
    } catch (error) {
      await stop(stops);
      throw error;
    }
  }

  constructor(parts: {
    others: Others;
    stops: readonly (() => Promise<unknown>)[];
    bridges: readonly ChildProcess[];
    rogues: ChildProcess;
    target: ChildProcess;
    observer: RawPeer;
  }) {
    this.others = parts.others;
    this.#stops = parts.stops;
    this.#bridges = parts.bridges;
    this.#rogues = parts.rogues.setMaxListeners(0);
    this.#target = parts.target;
    this.#observer = parts.observer;
  }

  /** Whether the VM with the service still runs. */
  get alive(): boolean {
    return this.#target.exitCode === null && this.#target.signalCode === null;
  }

  /** The most memory that a bridge has had so far, in bytes. */
  get memory(): number {
    return Math.max(0, ...this.#bridges.map(({ pid }) => peakOf(pid!)));
  }

  /** One node misbehaves. Ends when it has done all that it does. @throws when it could not */
  async misbehave(what: Misbehaviour): Promise<void> {
    // `once` would miss the second of two messages that come together
    const failed = await new Promise<string | undefined>((resolve) => {
      const listen = (done: { what: Misbehaviour; failed?: string }): void => {
        if (done.what !== what) return;
        this.#rogues.off("message", listen);
        resolve(done.failed);
      };
      this.#rogues.on("message", listen).send(what);
    });
    if (failed !== undefined) throw new Error(`${what}: ${failed}`);
  }

  /**
   * Asks the VM with the service, on a connection of our own: what its processes have lost, and how many of
   * these it has.
   */
  async ask(what: "lost" | "feeds" | "atoms"): Promise<number> {
    const answer = await ask(this.#observer, atom(what), ++this.#asked);
    if (what === "lost") return answer[0] === 106 ? 0 : elements(answer).length;
    return answer[0] === 97 ? answer[1]! : answer.readUInt32BE(1);
  }

  async stop(): Promise<void> {
    await stop(this.#stops);
  }
}

async function start(options: SceneOptions, stops: (() => Promise<unknown>)[]): Promise<Scene> {
  const { way, erl, ebin, count } = options;
  const [shop, billing] = [await startEpmdServer({ port: 0 }), await startEpmdServer({ port: 0 })];
  stops.push(
    () => shop.close(),
    () => billing.close(),
  );

  // a VM decodes a long message in one go, and meanwhile may let all other processes wait for the same
  // scheduler
  const wake = ["+sfwi", "10"];
  const args = ["-noshell", "-name", TARGET, "-setcookie", "billing", "-start_epmd", "false", "-pa", ebin];
  const loopback = ["-kernel", "inet_dist_use_interface", "{127,0,0,1}"];
  const target = spawn(erl, [...wake, ...args, ...loopback, "-s", "isthmus_fairness"], {
    stdio: ["pipe", "pipe", "inherit"],
    env: { ...options.env, ERL_EPMD_PORT: String(billing.port), ERL_CRASH_DUMP_SECONDS: "0" },
  });
  stops.push(() => end(target, () => target.kill("SIGKILL")));
  await once(target.stdout!, "data");

  const run = async (role: Role): Promise<ChildProcess> => {
    // Without our source condition, the bridges run the built packages, which start faster.
    const child = fork(PROGRAM, [JSON.stringify(role)], { execArgv: [], env: options.env });
    stops.push(() => end(child, () => child.disconnect()));
    const gone = once(child, "exit").then(([code]) =>
      Promise.reject(new Error(`a process ended with ${code}`)),
    );
    gone.catch(() => undefined);
    await Promise.race([once(child, "message"), gone]);
    return child;
  };
  const ports = { shop: shop.port, billing: billing.port };
  const setups =
    way === "plain" ? [] : way === "bridge" ? [oneBridge(ports)] : twoBridges(ports, await freePort());
  const bridges = await Promise.all(setups.map((bridge) => run({ bridge, modules: options.modules })));

  const near = { epmdPort: billing.port, peer: TARGET, cookie: "billing" };
  const place = way === "plain" ? near : { epmdPort: shop.port, peer: BRIDGE, cookie: "shop" };
  const rogues = await run({ place: { ...place, erl, ebin, count } });
  const observer = await connectRaw({ ...near, name: `observer@${HOST}` });
  const others = await Others.connect(place);
  stops.push(
    () => observer.end(),
    () => others.close(),
  );
  others.start();
  return new Scene({ others, stops, bridges, rogues, target, observer });
}

type Ports = Readonly<Record<"shop" | "billing", number>>;

function own(id: keyof Ports, ports: Ports, hosts: readonly string[]): object {
  return { node: BRIDGE, cookie: id, listen: { host: HOST }, epmd: { host: HOST, port: ports[id] }, hosts };
}

const NAMES = ["desk", "sink"];

function oneBridge(ports: Ports): object {
  return {
    clusters: { shop: own("shop", ports, []), billing: own("billing", ports, [TARGET]) },
    routes: NAMES.map((name) => ({ from: "shop", to: "billing", name, nodes: [TARGET] })),
  };
}

/** The bridge in shop, and the one in billing, which waits for it. */
function twoBridges(ports: Ports, port: number): object[] {
  const secret = "only for this scene";
  const url = `ws://${HOST}:${port}/trunk`;
  return [
    {
      clusters: { shop: own("shop", ports, []), billing: { site: "south" } },
      routes: NAMES.map((name) => ({ from: "shop", to: "billing", name })),
      trunk: { site: "north", sites: { south: { secret, open: url } } },
    },
    {
      clusters: { shop: { site: "north" }, billing: own("billing", ports, [TARGET]) },
      routes: NAMES.map((name) => ({ from: "shop", to: "billing", name, nodes: [TARGET] })),
      trunk: { site: "south", listen: { host: HOST, port }, sites: { north: { secret } } },
    },
  ];
}

async function ask(peer: RawPeer, what: Buffer, number: number): Promise<Buffer> {
  const tag = ref(peer.name, peer.creation, [number, 0, 0]);
  const call = tuple(atom("$gen_call"), tuple(peer.pid(1), tag), what);
  peer.send(tuple(int(6), peer.pid(1), atom(""), atom("desk")), call);
  const frame = await peer.take((one) => one.includes(tag));
  return elements(split(frame).body!)[1]!;
}

function peakOf(pid: number): number {
  const [, kib] = /^VmHWM:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${pid}/status`, "utf8")) ?? [];
  return Number(kib ?? 0) * 1024;
}

async function end(child: ChildProcess, ask: () => void): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const ended = once(child, "exit");
  ask();
  const late = setTimeout(() => child.kill("SIGKILL"), 10_000);
  await ended;
  clearTimeout(late);
}

async function stop(stops: readonly (() => Promise<unknown>)[]): Promise<void> {
  for (const one of stops.toReversed()) await one();
}
