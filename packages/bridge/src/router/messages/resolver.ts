import { SIGNAL, type Signal } from "@isthmus/core/channel";
import { SIZES } from "@isthmus/core/internal";
import { Atom, atom, Pid, type Reference, TermMap } from "@isthmus/etf";
import { openProxy } from "../../identity/translator.ts";
import { DUPLICATE_CHECK } from "../../plan/reserved-names.ts";
import { isDangerous } from "../../policy/dangerous-requests.ts";
import { readForm } from "../../policy/form.ts";
import { OPERATION } from "../../policy/operation.ts";
import type { BridgedCluster, MirroredNode } from "../cluster.ts";
import { ANY_TARGET, CopiedTerm } from "../copied-term.ts";
import type { Delivery } from "../delivery.ts";
import type { FailedSignals } from "../failed-signals.ts";
import { REX } from "../functions/function-request.ts";
import { ArrivalQuestions } from "../own/arrival-question.ts";
import { BARRIER } from "../own/own-monitors.ts";
import { OWN_TERMS } from "../own/own-terms.ts";
import { readTuple } from "../read-tuple.ts";
import { NOCONNECTION, NOPROC } from "../relations/reasons.ts";
import type { Destination } from "../targets/destination.ts";
import type { Routes } from "../targets/routes.ts";

/** The process that gets the log events of functions whose group leader is on another node. */
const LOGGER_PROXY = atom("logger_proxy");
const LOG = atom("log");
const GROUP_LEADER = atom("gl");
/** The process that answers pings, on every node. */
const NET_KERNEL = atom("net_kernel");

/**
 * The result of the first step:
 * - `found`: the receiver is in another cluster, and `direction`, `to` and `node` are set.
 * - `ours`: our own node must handle the signal.
 * - `done`: the signal was answered, denied or intercepted.
 */
export type Resolved = "found" | "ours" | "done";

/** The first step on the path of a message, which finds its receiver. */
export class Resolver {
  readonly #routes: Routes;
  readonly #cluster: BridgedCluster;
  readonly #failed: FailedSignals;
  readonly #arrivals: ArrivalQuestions;
  /** Holds the copy of a message that has no route, so that its operation can be logged. */
  readonly #unrouted = CopiedTerm.unchanged();

  /** @param cluster the sending cluster */
  constructor(cluster: BridgedCluster, routes: Routes, failed: FailedSignals) {
    this.#cluster = cluster;
    this.#routes = routes;
    this.#failed = failed;
    this.#arrivals = new ArrivalQuestions(cluster, routes);
  }

  resolve(delivery: Delivery): Resolved {
    const cluster = this.#cluster;
    const { source, signal, mirrored } = delivery;
    const { to } = signal;
    // Unless a pool's helper asks, this is another bridge's barrier. Our own node answers it, which confirms
    // that we have read all earlier signals.
    if (to === BARRIER) return this.#arrivals.take(source, signal) ? "done" : "ours";
    // Another bridge asks every hidden node whether it exports the same groups. A mirror does not, and
    // neither does a bridge without that server, such as one that carries only trackers.
    if (to === DUPLICATE_CHECK && (mirrored !== undefined || !cluster.isOwnProcess(to))) {
      this.#classify(delivery);
      this.#failed.answer(delivery, NOPROC, { outcome: "noproc" });
      return "done";
    }
    if (to instanceof Atom)
      return mirrored === undefined ? this.#name(delivery, to) : this.#mirrored(delivery, to, mirrored);
    if (to === undefined || to.node !== (mirrored?.name ?? cluster.self)) return "ours";
    // The pid or reference belongs to the bridge's own node. Mirrors have no processes of their own.
    if (mirrored === undefined && to.creation === cluster.creation)
      return to instanceof Pid && cluster.interceptors.intercept(source, signal, to) ? "done" : "ours";
    return this.#proxy(delivery, to);
  }

  #proxy(delivery: Delivery, to: Pid | Reference): Resolved {
    const cluster = this.#cluster;
    const failed = this.#failed;
    const remote = cluster.map.get(to.node, to.creation);
    const own = remote && openProxy(cluster.map, to, remote);
    if (own === undefined) {
      // Either the proxy pid is forged, or it comes from an earlier run of the bridge that had no state file.
      failed.deny(delivery, "a forged or outdated process identifier");
      return "done";
    }
    delivery.address(cluster.direction(remote!.cluster as BridgedCluster), own, own.node);
    const there = delivery.direction.to;
    // The bridge's own processes cannot be reached from another cluster.
    if (own.node !== there.self && !there.mirrors.has(own.node)) return "found";
    failed.answer(delivery, NOPROC, { outcome: "noproc" });
    return "done";
  }

  #name(delivery: Delivery, name: Atom): Resolved {
    const cluster = this.#cluster;
    const failed = this.#failed;
    const { source, signal } = delivery;
    const { from } = signal;
    const exported = this.#routes.find(name);
    if (exported !== undefined) {
      if (!(from instanceof Pid)) return "done";
      const route = exported.pick(delivery, (ref) => failed.failCall(delivery, ref, NOCONNECTION));
      // Deny names like `orders@billing1@host`. The other site would deliver to `orders`, bypassing our rules
      // for `orders`.
      if (route.cluster.isRemote && /@.*@/s.test(route.name.text)) {
        const reason = "a registered name at another site must not have the form name@node@host";
        failed.deny(delivery, reason, "a name on one node of another site");
        return "done";
      }
      return this.#found(delivery, route.cluster, route.name, route.node, route);
    }
    if (name === REX) return toOwnRex(delivery);
    if (name === NET_KERNEL) return this.#netKernel(delivery);
    if (name === LOGGER_PROXY) {
      const resolved = this.#log(delivery);
      if (resolved !== undefined) return resolved;
    }
    if (cluster.interceptors.intercept(source, signal, name)) return "done";
    // Another site's bridge may use our own processes, such as `pg` scopes, but the nodes behind that bridge
    // may not.
    const isBridge = !cluster.isRemote || (from instanceof Pid && from.creation === source.peerCreation);
    if (isBridge && cluster.isOwnProcess(name)) return "ours";
    this.#classify(delivery);
    failed.deny(delivery);
    return "done";
  }

  #mirrored(delivery: Delivery, name: Atom, { cluster, node }: MirroredNode): Resolved {
    const { trusted } = this.#cluster.direction(cluster).policy;
    if (name === NET_KERNEL && !trusted) return this.#netKernel(delivery);
    if (name === REX && !trusted) return toOwnRex(delivery);
    const logged = name === LOGGER_PROXY && !trusted ? this.#log(delivery) : undefined;
    return logged ?? this.#found(delivery, cluster, name, node);
  }

  #found(
    delivery: Delivery,
    cluster: BridgedCluster,
    name: Atom,
    node: Atom | undefined,
    route?: Destination,
  ): Resolved {
    delivery.address(this.#cluster.direction(cluster), name, node, route);
    if (node !== undefined) return "found";
    this.#failed.answerWithoutNode(delivery);
    return "done";
  }

  /**
   * Handles a message to `net_kernel`. Our own node answers pings, and requests to run functions are denied.
   */
  #netKernel(delivery: Delivery): Resolved {
    this.#classify(delivery);
    if (delivery.operation !== OPERATION.SPAWN) return "ours";
    this.#failed.deny(delivery);
    return "done";
  }

  /**
   * Resolves a log event from a function that another cluster has called. The event goes to the node of the
   * function's group leader, like the function's printed output.
   * @returns undefined if the group leader is not a proxy pid, in which case the event is handled like any
   * other message
   */
  #log(delivery: Delivery): Resolved | undefined {
    const { signal, mirrored } = delivery;
    const { self, creation } = this.#cluster;
    const leader = signal.kind === SIGNAL.SEND ? leaderOfLog(signal) : undefined;
    if (leader?.node !== (mirrored?.name ?? self) || leader.creation === creation) return undefined;
    const resolved = this.#proxy(delivery, leader);
    delivery.to = LOGGER_PROXY;
    delivery.operation = OPERATION.IO;
    return resolved;
  }

  /**
   * Classifies a message that will not be forwarded, because the log entry and the answer depend on its
   * operation.
   */
  #classify(delivery: Delivery): void {
    if (delivery.signal.kind !== SIGNAL.SEND || !this.#read(delivery)) return;
    const { out } = delivery.body;
    delivery.operation = isDangerous(out, false) ? OPERATION.SPAWN : readForm(out).operation;
  }

  /**
   * Copies the body of a message that will not be forwarded, so that it can be classified.
   * @returns false if the body is too large
   */
  #read(delivery: Delivery): boolean {
    const { bodyStart, bodyEnd, missingBytes } = delivery.signal;
    if (missingBytes > 0 || bodyEnd - bodyStart > SIZES.largeTermBytes) return false;
    delivery.body = this.#unrouted.copy(delivery.signal, bodyStart, bodyEnd, ANY_TARGET);
    return true;
  }
}

/** A monitor of the bridge's `rex` is ignored, because that process never exits. */
function toOwnRex({ signal }: Delivery): Resolved {
  return signal.kind === SIGNAL.MONITOR ? "done" : "ours";
}

/** The group leader in a log event: `{log, Level, Report, Meta}` or `{log, Level, Format, Args, Meta}`. */
function leaderOfLog(signal: Signal): Pid | undefined {
  const meta = readTuple(signal, OWN_TERMS, (reader, size) => {
    if (size < 4 || reader.term() !== LOG) return undefined;
    for (let i = 2; i < size; i++) reader.term();
    return reader.term();
  });
  const leader = meta instanceof TermMap ? meta.get(GROUP_LEADER) : undefined;
  return leader instanceof Pid ? leader : undefined;
}
