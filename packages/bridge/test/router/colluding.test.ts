// Peers in both clusters send random links, monitors, exits and spawn replies with the identifiers that they
// have received.
import type { RawPeer } from "@isthmus/bridge/testing";
import { atom, encode, ImproperList, Pid, Reference, type Term, Tuple, tuple } from "@isthmus/etf";
import { expect, it } from "vitest";
import { ROUTE, startWithOpenPids } from "./two-clusters.ts";

const EVIL = [
  ["shop", "shop3"],
  ["shop", "shop4"],
  ["billing", "billing3"],
  ["billing", "billing4"],
] as const;
const SIGNALS = 3000;

/** A seeded random number generator. */
function random(seed: number) {
  let state = seed;
  const below = (limit: number): number => {
    state = (Math.imul(state ^ (state >>> 15), 0x2c1b3c6d) + 0x6d2b79f5) | 0;
    return ((state ^ (state >>> 13)) >>> 0) % limit;
  };
  return { below, pick: <T>(from: readonly T[]): T => from[below(from.length)]! };
}

/** A peer, and the latest identifiers that it has received. */
class Colluder {
  readonly peer: RawPeer;
  #known: (Pid | Reference)[] = [];

  constructor(peer: RawPeer) {
    this.peer = peer;
  }

  get pids(): readonly Pid[] {
    return this.#known.filter((one) => one instanceof Pid);
  }

  get references(): readonly Reference[] {
    return this.#known.filter((one) => one instanceof Reference);
  }

  learn(): void {
    for (const { control, body } of this.peer.received.splice(0))
      for (const one of [control, body]) this.#read(one);
    this.#known = this.#known.slice(-80);
  }

  #read(term: Term | undefined): void {
    if (term instanceof Pid || term instanceof Reference) this.#known.push(term);
    else if (term instanceof ImproperList) this.#read(term.tail);
    else if (term instanceof Tuple) for (const one of term.elements) this.#read(one);
  }
}

it.each([1, 4])(
  "other nodes' relations survive, and the colluding peers leave none behind (seed %i)",
  async (seed) => {
    const { below, pick } = random(seed * 7919);
    const nodes = ["billing3@billing"];
    await using two = await startWithOpenPids({
      routes: [
        ROUTE,
        { from: "shop", to: "billing", name: "evil", nodes },
        { from: "billing", to: "shop", name: "evil", nodes: ["shop3@shop"] },
      ],
      policy: [
        {
          action: "allow",
          from: ["shop"],
          to: ["billing"],
          rpc: ["m:f/1"],
          nodes,
          operations: ["call", "spawn"],
        },
      ],
    });
    const watcher = two.shop1.spawn({ trapExit: true });
    const worker = await two.give(two.billing1.spawn({ trapExit: true }).pid);
    watcher.link(worker);
    watcher.monitor(worker);
    await two.settled();
    const load = () => two.clusters.bridge.status().clusters.map(({ limits }) => limits?.relations);
    const before = [two.relations, load()];

    const connect = async ([cluster, name]: (typeof EVIL)[number]) =>
      new Colluder(await two.clusters.raw(cluster, name, { creation: 77 + below(3) }));
    const colluders = await Promise.all(EVIL.map(connect));
    for (let i = 0; i < SIGNALS; i++) {
      const at = below(EVIL.length);
      if (!colluders[at]!.peer.connected || below(300) === 0) {
        colluders[at]!.peer.close();
        await new Promise((resolve) => setImmediate(resolve));
        colluders[at] = await connect(EVIL[at]!);
      }
      const colluder = colluders[at]!;
      const { peer } = colluder;
      colluder.learn();
      const { pids, references } = colluder;
      const me = peer.pid(below(4));
      const other = pids.length > 0 && below(5) > 0 ? pick(pids) : peer.pid(below(4));
      const ref = references.length > 0 && below(3) > 0 ? pick(references) : peer.reference(below(8), 2, 3);
      const name = atom(pick(["orders", "evil", "evil", "evil", "net_kernel", "rex"]));
      const address = pick<Term>([other, name]);
      const [link, monitor] = [atom("link"), atom("monitor")];
      const options = pick<Term>([[], [link], [monitor], [link, monitor]]);
      const message = pick<Term>([
        tuple(me, ref, other),
        tuple(atom("$gen_call"), tuple(me, ref), other),
        tuple(ref, other),
        atom("kill"),
      ]);
      const [control, body] = pick<readonly [Tuple, Term?]>([
        [tuple(6, me, atom(""), name), message],
        [tuple(6, me, atom(""), name), message],
        [tuple(22, me, other), message],
        [tuple(33, me, ref), message],
        [tuple(1, me, other)],
        [tuple(1, me, other)],
        [tuple(4, me, other)],
        [tuple(35, 1 + below(5), me, other)],
        [tuple(36, 1 + below(5), me, other)],
        [tuple(24, me, other), message],
        [tuple(26, me, other), message],
        [tuple(19, me, address, ref)],
        [tuple(19, me, address, ref)],
        [tuple(20, me, address, ref)],
        [tuple(28, pick([me, name]), other, ref), message],
        [tuple(29, ref, me, other, tuple(atom("m"), atom("f"), 1), options), [1]],
        [tuple(31, ref, other, below(4), pick<Term>([me, other, atom("badopt")]))],
        [tuple(31, ref, other, below(4), pick<Term>([me, other, atom("badopt")]))],
      ]);
      peer.send(control, body === undefined ? undefined : encode(body));
      if (below(4) === 0) await new Promise((resolve) => setImmediate(resolve));
    }
    for (const { peer } of colluders) peer.close();
    await expect.poll(() => [two.relations, load()]).toEqual(before);
    await two.settled();
    expect(watcher.mailboxSize).toBe(0);
    // Any error other than a protocol error would be a bug in the bridge.
    expect(two.clusters.log.filter(({ level, fields }) => level === "error" || "err" in fields)).toEqual([]);
  },
);
