// Before a process changes its bridge for a server, the helpers in `beam/` ask the old bridge to confirm that
// the process's messages have arrived. Otherwise its next casts could overtake them.
//
// The question is the message `{arrived, Process, Service}` to the name `isthmus_barrier`, where the service
// is a name or `{cluster, Id}`. The answer is `arrived`. If the bridge cannot ask the node, it answers as
// soon as it has passed the messages on, because the caller would otherwise stall. The exception is a server
// at another site, where messages can be on their way for long. The helper then waits until the bridge has
// disconnected, for at most a second.

import type { Connection } from "@isthmus/core";
import { SIGNAL, type Signal, TermBody } from "@isthmus/core/channel";
import { type Atom, atom, equals, Pid, type Term } from "@isthmus/etf";
import type { BridgedCluster, Direction } from "../cluster.ts";
import { belongsTo } from "../delivery.ts";
import { egressOf } from "../flow/egress.ts";
import { readTuple } from "../read-tuple.ts";
import type { Routes } from "../targets/routes.ts";
import type { Served } from "../targets/served.ts";
import { OWN_TERMS } from "./own-terms.ts";

const ARRIVED = atom("arrived");
const ANSWER = new TermBody().of(ARRIVED);
/** A silent node keeps questions open, so each asking node may have only this many. */
const MAX_OPEN = 1000;

/** Answers the questions of one cluster's nodes. */
export class ArrivalQuestions {
  readonly #cluster: BridgedCluster;
  readonly #routes: Routes;
  readonly #open = new WeakMap<Connection, number>();

  constructor(cluster: BridgedCluster, routes: Routes) {
    this.#cluster = cluster;
    this.#routes = routes;
  }

  /** Takes a signal to the barrier's name. @returns whether it was a question */
  take(source: Connection, signal: Signal): boolean {
    const { kind, from, missingBytes } = signal;
    if (kind !== SIGNAL.SEND || missingBytes > 0 || !belongsTo<Pid>(source, from)) return false;

    const [label, process, service] = readTuple(signal, OWN_TERMS, readThree) ?? [];
    if (label !== ARRIVED || !(process instanceof Pid) || !belongsTo(source, process)) return false;

    const open = this.#open.get(source) ?? 0;
    if (open < MAX_OPEN) void this.#answer(source, from, process, this.#serving(service!));
    return true;
  }

  #serving(service: Term): Served[] {
    const isWanted = ({ target, broadGroup }: Served): boolean =>
      target.parts.kind !== "function" && equals(broadGroup, service);
    return this.#routes.served().filter(isWanted);
  }

  async #answer(source: Connection, asker: Pid, process: Pid, served: readonly Served[]): Promise<void> {
    // Waiting for a silent node would only delay the caller.
    const arrivals = served.flatMap(({ nodes: { cluster, all } }) =>
      all
        .filter((node) => !cluster.health.silent.has(node))
        .map((node) => hasArrived(source, process, this.#cluster.direction(cluster), node)),
    );

    this.#open.set(source, (this.#open.get(source) ?? 0) + 1);
    const confirmed = await Promise.all(arrivals);
    this.#open.set(source, this.#open.get(source)! - 1);

    if (confirmed.includes(false) || source.closeReason !== undefined) return;
    source.signals.send(undefined, asker, ANSWER);
  }
}

function readThree(reader: { term(): Term }, size: number): Term[] | undefined {
  return size === 3 ? [reader.term(), reader.term(), reader.term()] : undefined;
}

/** Waits until a node has all that a process has sent to it so far. @returns false to stay silent */
async function hasArrived(
  source: Connection,
  process: Pid,
  direction: Direction,
  node: Atom,
): Promise<boolean> {
  await new Promise<void>((resolve) => {
    const step = (): "done" => {
      resolve();
      return "done";
    };
    direction.queues.post(node, { source, sender: process, bytes: 0, step });
  });

  // An untrusted cluster must not make us send anything that its routes do not allow.
  const { to, policy } = direction;
  if (policy.untrusted !== undefined) return true;

  const senders = new Set([to.node, egressOf(direction, source, process)]);
  const connections = [...senders].flatMap((own) => own.connection(node) ?? []);
  // Another bridge confirms only that it has read the messages.
  if (connections.some(({ peerIsBridge }) => peerIsBridge)) return false;

  await Promise.all(connections.map((connection) => to.confirmed(connection)));
  return true;
}
