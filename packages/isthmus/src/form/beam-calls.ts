import { charlist, type HiddenNode } from "@isthmus/core";
import { Atom, atom, ExportFun, type Term, Tuple } from "@isthmus/etf";
import { isIsthmusError, type NodeName } from "@isthmus/wire";
import { isthmusError } from "../errors.ts";
import { familyProblem, nameProblem } from "./name-problem.ts";

/** Properties of the local BEAM node that are constant while it runs. */
export interface BeamFacts {
  /** The node's OTP release. */
  readonly release: number;
  /**
   * Whether `global` prevents overlapping partitions (`prevent_overlapping_partitions`, since OTP 25). If so,
   * closing one connection makes other nodes disconnect too.
   */
  readonly preventsOverlap: boolean;
  /**
   * The only kind of address that the node can dial. Undefined if it can dial both, or has a carrier that we
   * do not know.
   */
  readonly ipFamily: 4 | 6 | undefined;
}

/** The timeout for simple queries, which a node answers at once unless it is overloaded. */
const ASK_MS = 10_000;
/** `connect_node` gives up after `net_setuptime`: 7 s by default, 120 s at most. */
const CONNECT_MS = 130_000;

const CHANGED = atom("changed");
const SIGNAL = atom("signal");

/**
 * Calls to the local BEAM node through `erpc` or `rpc`. The calls use only OTP's own functions, so no code
 * has to be loaded onto the node.
 */
export class BeamCalls {
  readonly #hidden: HiddenNode;
  readonly node: string;

  readonly #epmdPort: number | undefined;
  #ipFamily: BeamFacts["ipFamily"];

  /**
   * @param hidden our own node
   * @param node the BEAM node's name
   * @param epmdPort the epmd port of the BEAM node's cluster
   */
  constructor(hidden: HiddenNode, node: string, epmdPort?: number) {
    this.#hidden = hidden;
    this.#epmdPort = epmdPort;
    this.node = node;
  }

  /**
   * Lists the node's visible and hidden connections, except the connection to our own node.
   * @throws IsthmusError
   */
  async connected(signal: AbortSignal): Promise<string[]> {
    const names = nodeNames(await this.#call(signal, ASK_MS, "erlang", "nodes", [atom("connected")]));
    if (names === undefined) throw this.#unexpected("erlang:nodes/1");
    return names.filter((name) => name !== this.#hidden.name);
  }

  /** @throws IsthmusError */
  async facts(signal: AbortSignal): Promise<BeamFacts> {
    const [otp, kernel, connectAll, carriers] = await Promise.all([
      this.#call(signal, ASK_MS, "erlang", "system_info", [atom("otp_release")]),
      this.#call(signal, ASK_MS, "application", "get_all_env", [atom("kernel")]),
      this.#call(signal, ASK_MS, "init", "get_argument", [atom("connect_all")]),
      this.#call(signal, ASK_MS, "init", "get_argument", [atom("proto_dist")]),
    ]);
    const release = Number(charlistText(otp));
    if (!Number.isInteger(release)) throw this.#unexpected("erlang:system_info/1");
    const off = (name: string): boolean => setting(kernel, name) === false;
    // Before OTP 25, this setting was the flag `-connect_all false`, which later releases still accept.
    const flagged = flagValues(connectAll).includes("false");
    const preventsOverlap =
      release >= 25 && !off("prevent_overlapping_partitions") && !off("connect_all") && !flagged;
    this.#ipFamily = familyOf(flagValues(carriers));
    return { release, preventsOverlap, ipFamily: this.#ipFamily };
  }

  /**
   * Asks the local node which port it would dial to reach another node. This also works without epmd.
   * @returns undefined if the node finds no port
   * @throws IsthmusError
   */
  async portOf({ name, host }: NodeName): Promise<number | undefined> {
    const module = await this.#call(undefined, ASK_MS, "net_kernel", "epmd_module", []);
    const args = [charlist(name), charlist(host)];
    const answer = await this.#call(undefined, ASK_MS, String(module), "port_please", args);
    const [tag, port] = answer instanceof Tuple ? answer.elements : [];
    return tag === atom("port") ? Number(port) : undefined;
  }

  /** Calls `net_kernel:connect_node(Peer)`. @throws IsthmusError `PEER_UNREACHABLE` */
  async connect(peer: string, signal: AbortSignal): Promise<void> {
    const answer = await this.#call(signal, CONNECT_MS, "net_kernel", "connect_node", [atom(peer)]);
    if (answer === true) return;
    const problem =
      familyProblem(peer, this.#ipFamily) ?? (await nameProblem(this.node, peer, signal, this.#epmdPort));
    throw isthmusError(
      "PEER_UNREACHABLE",
      `${this.node} could not connect to ${peer}. ${problem ?? `On the host of ${this.node}, check that the host name of ${peer} resolves, and that its epmd and distribution port can be reached. Also check that both nodes have the same cookie, and that the other node has exactly this name.`}`,
      { context: { node: peer } },
    );
  }

  /**
   * Calls `erlang:disconnect_node(Peer)`, which returns once the connection is closed.
   * @throws IsthmusError
   */
  async disconnect(peer: string, signal: AbortSignal): Promise<void> {
    await this.#call(signal, ASK_MS, "erlang", "disconnect_node", [atom(peer)]);
  }

  /**
   * Disconnects from all visible nodes. `global:disconnect()` (OTP 25.1) tells those nodes that the
   * disconnect is deliberate, so they stay connected to each other.
   * @throws IsthmusError
   */
  async leave(signal: AbortSignal): Promise<void> {
    await this.#call(signal, CONNECT_MS, "global", "disconnect", []);
    // Also disconnect the nodes that `global` does not track, for example because of `-connect_all false`.
    for (const peer of nodeNames(await this.#call(signal, ASK_MS, "erlang", "nodes", [])) ?? [])
      await this.disconnect(peer, signal);
  }

  /**
   * Asks `peer` for its `nodes()`. The local node relays the call, so we need no connection to `peer`.
   * @returns undefined when `peer` does not answer within `ms`
   * @throws IsthmusError when the local node does not answer
   */
  async nodesOf(peer: string, ms: number, signal: AbortSignal): Promise<string[] | undefined> {
    const args = [atom(peer), atom("erlang"), atom("nodes"), [], ms];
    return nodeNames(await this.#call(signal, ms + ASK_MS, "rpc", "call", args));
  }

  /**
   * Resolves at the local node's next `nodeup` or `nodedown` event, including events for hidden nodes. It
   * spawns a process on the local node that subscribes to these events and exits at the first event. The
   * process cannot leak, because losing our connection also causes a `nodedown`.
   * @returns false when the local node cannot run this process, in which case the caller must poll
   */
  async changed(signal: AbortSignal): Promise<boolean> {
    const funs = [fun("net_kernel", "monitor_nodes", 2), fun("erlang", "hibernate", 3)];
    const options = [new Tuple([atom("node_type"), atom("all")])];
    const args: Term[] = [
      [true, options],
      [atom("erlang"), atom("exit"), [CHANGED]],
    ];
    try {
      await this.#hidden.processes.erpc.call(
        this.node,
        "lists",
        "zipwith",
        [fun("erlang", "apply", 2), funs, args],
        {
          timeoutMs: Number.POSITIVE_INFINITY,
          signal,
        },
      );
      return false;
    } catch (error) {
      if (!isIsthmusError(error) || error.code !== "RPC_FAILED") throw error;
      const { reason } = error.context;
      return reason instanceof Tuple && reason.elements[0] === SIGNAL && reason.elements[1] === CHANGED;
    }
  }

  #call(
    signal: AbortSignal | undefined,
    timeoutMs: number,
    module: string,
    name: string,
    args: readonly Term[],
  ): Promise<Term> {
    return this.#hidden.processes.rpc(this.node, module, name, args, {
      timeoutMs,
      ...(signal && { signal }),
    });
  }

  #unexpected(mfa: string): Error {
    return isthmusError(
      "LOCAL_NODE_FAILED",
      `${mfa} on ${this.node} returned an unexpected term. Check that ${this.node} is a BEAM node of OTP 25 or later.`,
    );
  }
}

function fun(module: string, name: string, arity: number): ExportFun {
  return new ExportFun(atom(module), atom(name), arity);
}

/** The names in a list of atoms; undefined for any other term. */
function nodeNames(term: Term): string[] | undefined {
  if (!Array.isArray(term)) return undefined;
  const names = (term as readonly Term[]).map((one) => (one instanceof Atom ? one.text : undefined));
  return names.includes(undefined) ? undefined : (names as string[]);
}

/** The value of `name` in a list of `{Name, Value}`. */
function setting(list: Term, name: string): Term | undefined {
  if (!Array.isArray(list)) return undefined;
  const key = atom(name);
  const pair = (list as readonly Term[]).find((one) => one instanceof Tuple && one.elements[0] === key);
  return pair instanceof Tuple ? pair.elements[1] : undefined;
}

function charlistText(term: Term | undefined): string | undefined {
  if (!Array.isArray(term)) return undefined;
  return (term as readonly Term[]).map((code) => String.fromCharCode(Number(code))).join("");
}

/**
 * Reads an answer of `init:get_argument/1`, which is `{ok, [["false"]]}` for a flag with one value, or
 * `error`.
 */
function flagValues(answer: Term): (string | undefined)[] {
  const uses = answer instanceof Tuple ? answer.elements[1] : undefined;
  return Array.isArray(uses) ? (uses as Term[][]).flat().map(charlistText) : [];
}

/** @param carriers the values of `-proto_dist`, which is `inet_tcp` by default */
function familyOf(carriers: readonly (string | undefined)[]): BeamFacts["ipFamily"] {
  if (carriers.every((one) => one === "inet_tcp" || one === "inet_tls")) return 4;
  return carriers.every((one) => one === "inet6_tcp" || one === "inet6_tls") ? 6 : undefined;
}
