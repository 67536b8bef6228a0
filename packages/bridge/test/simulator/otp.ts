// The parts of OTP that a bridge talks to on each node: `pg` scopes, and the functions that it calls with `erpc`.
import { atom, equals, type Pid, type Term, type Tuple, tuple } from "@isthmus/etf";
import { pidKey } from "@isthmus/etf/raw";
import type { Beam, BeamProcess } from "./beam.ts";

/** A `pg` scope. It speaks only with the bridge, because the model nodes of a cluster are not connected to each other. */
export class Scope {
  readonly #process: BeamProcess;
  readonly #local: { group: Term; pid: Pid }[] = [];
  readonly #peers = new Map<string, { pid: Pid; members: { group: Term; pid: Pid }[] }>();

  constructor(node: Beam, name: string) {
    this.#process = node.spawn(name);
    this.#process.behaviour = { message: (message) => this.#receive(message as Tuple) };
  }

  /** The members on other nodes. */
  members(group: Term): Pid[] {
    const all = [...this.#peers.values()].flatMap(({ members }) => members);
    return all.filter((member) => equals(member.group, group)).map(({ pid }) => pid);
  }

  join(group: Term, pid: Pid): void {
    this.#local.push({ group, pid });
    for (const peer of this.#peers.values())
      this.#process.send(peer.pid, tuple(atom("join"), this.#process.pid, group, [pid]));
  }

  #receive(message: Tuple): void {
    const isCast = message.elements[0] === atom("$gen_cast");
    const [kind, pid, first, second] = (isCast ? message.elements[1] : message).elements;
    const self = this.#process.pid;
    const isKnown = this.#peers.has(pidKey(pid));
    if (!isKnown && (kind.text === "discover" || kind.text === "sync")) {
      this.#peers.set(pidKey(pid), { pid, members: [] });
      this.#process.monitor(pid, () => this.#peers.delete(pidKey(pid)));
    }
    const peer = this.#peers.get(pidKey(pid));
    const listed = (group: Term, pids: Pid | Pid[]) => [pids].flat().map((one) => ({ group, pid: one }));
    if (kind.text === "discover") {
      const groups = [...new Set(this.#local.map(({ group }) => group))];
      const of = (group: Term) => this.#local.filter((one) => one.group === group).map((one) => one.pid);
      const all = groups.map((group) => tuple(group, of(group)));
      this.#process.send(pid, tuple(atom("$gen_cast"), tuple(atom("sync"), self, all)));
      if (!isKnown) this.#process.send(pid, tuple(atom("discover"), self));
    } else if (peer === undefined) return;
    else if (kind.text === "sync") peer.members = first.flatMap(({ elements }) => listed(...elements));
    else if (kind.text === "join") peer.members.push(...listed(first, second));
    else if (kind.text === "leave")
      for (const left of [first].flat()) {
        const at = peer.members.findIndex(
          (one) => equals(one.pid, left) && second.some((group) => equals(group, one.group)),
        );
        if (at < 0)
          throw new Error("A member has left that the scope does not have, which crashes OTP's pg.");
        peer.members.splice(at, 1);
      }
  }
}

/** The result of a function that the bridge calls for itself, or undefined if the model does not have it. */
export function builtIn(node: Beam, mfa: string, args: Term[]): Term | undefined {
  switch (mfa) {
    case "erlang:nodes/0":
      return [];
    case "erlang:system_info/1":
      return [...Buffer.from("15.2")];
    case "init:get_status/0":
      return tuple(atom("started"), atom("started"));
    case "global:whereis_name/1":
      return node.names.get(args[0])?.pid ?? atom("undefined");
    default:
      return undefined;
  }
}
