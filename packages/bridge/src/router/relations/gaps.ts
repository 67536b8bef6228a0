// In Erlang, a message is lost only when its connection closes, and then every monitor and link over that connection
// fires. The bridge sometimes has to drop a single message. To keep Erlang's guarantee, the bridge then ends the
// monitors and links between the sender and the receiver, before it delivers anything else from the sender.
//
// The bridge does not know which pid is behind a name or an alias, so it ends every link and monitor that could be
// between the two processes.

import { Atom, Pid, Reference } from "@isthmus/etf";
import { pidKey, referenceNumbers } from "@isthmus/etf/raw";
import type { BridgedCluster } from "../cluster.ts";
import type { ConnectionState } from "../connection-state.ts";
import type { RouterContext } from "../context.ts";
import type { Delivery } from "../delivery.ts";
import type { Reason } from "../reasons.ts";
import type { ClusterLinks } from "./links.ts";
import type { ClusterMonitors } from "./monitors.ts";

/**
 * How many sender and receiver pairs with dropped messages are tracked while a node is being dialed. Beyond that
 * number, all links and monitors with the node are ended.
 */
const MAX_PAIRS = 1000;

/** A process, as addressed in its own cluster. Undefined means any process on the node. */
type End = Pid | Atom | undefined;

/** Ends the monitors and links between the sender and the receiver of a message that was dropped. */
export class Gaps {
  readonly #context: RouterContext;
  readonly #monitors: ClusterMonitors;
  readonly #links: ClusterLinks;

  constructor(context: RouterContext, monitors: ClusterMonitors, links: ClusterLinks) {
    this.#context = context;
    this.#monitors = monitors;
    this.#links = links;
  }

  /**
   * Reports a dropped message. For a dropped reply, call this before answering the caller, because answering removes
   * the monitor that identifies the caller.
   */
  report(delivery: Delivery, reason: Reason): void {
    const { source, signal, resolved: direction, node } = delivery;
    if (direction === undefined || node === undefined) return;
    const pending = direction.queues.find(source.peer, node)?.gaps;
    const isWide = pending !== undefined && pending.size >= MAX_PAIRS;
    const sender = !isWide && signal.from instanceof Pid ? signal.from : undefined;
    const receiver = isWide ? undefined : this.#receiverOf(delivery);
    const pair = `${keyOf(sender)} ${keyOf(receiver)}`;
    // While the queue is dropping, it accepts no message after the queued report. That report therefore also covers
    // later drops between the same two processes.
    if (delivery.queue?.isDropping === true && pending?.has(pair) === true) return;
    pending?.add(pair);
    const endRelations = (): void => {
      // If the node is down there is nothing to end. Returning early keeps a flood of dropped messages cheap.
      if (this.#statesOf(direction.to, node).length === 0) return;
      // Match the creation too. If the node has restarted in the meantime, its new links and monitors are not affected.
      for (const state of this.#statesOf(direction.from, source.peer, source.peerCreation))
        this.#end(state, node, [sender, receiver], reason);
    };
    const step = (): boolean => {
      pending?.delete(pair);
      endRelations();
      return true;
    };
    // End the relations twice: now, and again when the queued task runs. The second pass covers relations that are
    // still in the queue. The first pass cannot wait, because the sender might exit in the meantime. Its own DOWN would
    // then replace ours and arrive after its later messages, which would hide the loss.
    if (!direction.queues.post(node, { source, sender, bytes: 0, step })) endRelations();
  }

  #receiverOf({ source, signal, to, route, isGroupMessage }: Delivery): End {
    if (isGroupMessage) return undefined;
    if (!(to instanceof Reference)) return route?.address ?? to;
    // The alias of a call is the reference of the caller's monitor.
    const watched = this.#context.states.get(source)?.watched;
    return signal.to instanceof Reference ? watched?.get(referenceNumbers(signal.to))?.watcher : undefined;
  }

  /** Returns the state of every connection that a node has with the bridge's own node or with a mirror. */
  #statesOf(cluster: BridgedCluster, node: Atom, creation?: number): ConnectionState[] {
    return [cluster.node, ...cluster.mirrors.values()].flatMap((own) => {
      const connection = own.connection(node);
      if (connection === undefined || connection.peerCreation !== (creation ?? connection.peerCreation))
        return [];
      return this.#context.states.get(connection) ?? [];
    });
  }

  #end(state: ConnectionState, node: Atom, [sender, receiver]: readonly [End, End], reason: Reason): void {
    for (const monitor of state.watching.values())
      if (monitor.target.peer === node && mayBe(monitor.watcher, sender) && mayBe(monitor.to, receiver))
        this.#monitors.end(monitor, reason);
    for (const monitor of state.watched.values()) {
      if (monitor.awaitsReply === true) continue;
      // Skip the monitor if we know neither the monitored process nor the receiver by pid. Ending all such monitors
      // would fail every call between the two nodes.
      const isKnown = monitor.to instanceof Pid || receiver instanceof Pid || sender === undefined;
      if (
        isKnown &&
        monitor.source.peer === node &&
        mayBe(monitor.to, sender) &&
        mayBe(monitor.watcher, receiver)
      )
        this.#monitors.end(monitor, reason);
    }
    for (const link of state.links.values()) {
      const isFirst = this.#context.states.get(link.first.connection) === state;
      const [here, there] = isFirst ? [link.first, link.second] : [link.second, link.first];
      if (
        link.awaitsReply !== true &&
        there.connection.peer === node &&
        mayBe(here.own, sender) &&
        mayBe(there.own, receiver)
      )
        this.#links.break(link, reason);
    }
  }
}

/** Whether two addresses on one node can be the same process. A process has at most one name. */
function mayBe(one: Pid | Atom, other: End): boolean {
  if (one instanceof Pid && other instanceof Pid)
    return one.id === other.id && one.serial === other.serial && one.creation === other.creation;
  if (!(one instanceof Atom && other instanceof Atom)) return true;
  // A name at another site has its node appended, as in `orders@billing1@host`.
  return one === other || (one.text[other.text.length] === "@" && one.text.startsWith(other.text));
}

function keyOf(end: End): string {
  return end instanceof Pid ? pidKey(end) : (end?.text ?? "");
}
