// What the bridge on a laptop does for the tools there, beyond forwarding signals. The holder of `isthmus attach` uses it.

import type { HiddenNode } from "@isthmus/core";
import { SIGNAL, type Signal } from "@isthmus/core/channel";
import { Atom, atom, encode, Fun, Pid, type Term, TermReader, tuple } from "@isthmus/etf";
import { mirrorName } from "../mirror/mirror-names.ts";
import { CLUSTER_END, LOOPBACK_NAMES, VERSION_REQUESTS } from "../plan/people.ts";
import { readTuple } from "../router/read-tuple.ts";
import type { Router } from "../router/router.ts";
import { elementsOf, stringOf } from "../sites/record-terms.ts";
import type { Bridge } from "./bridge.ts";

const IO_REQUEST = atom("io_request");
const SETOPTS = atom("setopts");
const EXPAND_FUN = atom("expand_fun");
/** IEx's request has about 200 bytes. Larger messages are not decoded at all. */
const MAX_REQUEST_BYTES = 2048;
const reader = new TermReader({ maxElements: 256 });

/** The versions that a node runs. A version is undefined if the node does not have it or does not answer. */
export type Versions = Readonly<Record<keyof typeof VERSION_REQUESTS, string | undefined>>;

/** Looks after the nodes on a laptop, which are shells, Livebook and other tools. */
export class LaptopTools {
  /** The bridge's node among the tools. */
  readonly node: HiddenNode;
  readonly #cluster: Router;

  /** @param bridge a bridge that runs with `laptopOptions` */
  constructor(bridge: Bridge, cookie: string) {
    const laptop = bridge.router("laptop");
    this.node = laptop.node;
    this.#cluster = bridge.router("cluster");
    this.#cluster.rewrite = (signal) => this.#withLoopbackName(signal);
    // A tool may have a default cookie of its own, so it is given the session's cookie for each mirror.
    const setCookie = (tool: string, mirror: Atom): void =>
      this.node.processes.erpc.cast(tool, "erlang", "set_cookie", [mirror, atom(cookie)]);
    this.node.onNodeEvent(({ type, node }) => {
      if (type === "up") for (const mirror of laptop.mirrors.keys()) setCookie(node, mirror);
    });
    laptop.map.onRename(({ isMirrored, exportedAs }) => {
      if (isMirrored) for (const { node } of this.node.nodes()) setCookie(node, exportedAs);
    });
  }

  /** Calls a function on a tool's node. @returns undefined unless the result is a string */
  askHere(tool: string, module: string, name: string, args: readonly Term[]): Promise<string | undefined> {
    return this.node.processes.erpc.call(tool, module, name, args).then(stringOf, () => undefined);
  }

  /** Asks a tool for its versions. */
  versionsHere(tool: string): Promise<Versions> {
    return versions((request) => this.node.processes.call({ name: "rex", node: tool }, request));
  }

  /** Asks a node of the cluster for its versions. @param node its name in the cluster */
  versionsThere(node: string): Promise<Versions> {
    const rex = { name: `rex@${node}`, node: CLUSTER_END };
    return versions((request) => this.#cluster.node.processes.call(rex, request));
  }

  /**
   * At each prompt, IEx sets the terminal's `expand_fun` to a fun that has captured `node()` and calls that node when Tab is pressed.
   * The laptop cannot reach that name, so it is replaced with the name of the node's mirror.
   */
  #withLoopbackName(signal: Signal): Signal {
    const { kind, from } = signal;
    if (kind !== SIGNAL.SEND || signal.size > MAX_REQUEST_BYTES || !(from instanceof Pid)) return signal;
    const real = this.#cluster.nodeOf(from);
    if (real === undefined) return signal;
    const request = readTuple(signal, reader, (_, size) => {
      if (size !== 4 || reader.term() !== IO_REQUEST) return undefined;
      const [sender, replyAs, [verb, options, more]] = [
        reader.term(),
        reader.term(),
        elementsOf(reader.term()),
      ];
      if (verb !== SETOPTS || !Array.isArray(options) || more !== undefined) return undefined;
      const mirror = atom(mirrorName(LOOPBACK_NAMES, real.text));
      const changed = options.map((option: Term) => renamed(option, real, mirror));
      return tuple(IO_REQUEST, sender, replyAs, tuple(SETOPTS, changed));
    });
    if (request === undefined) return signal;
    const copy = signal.detach();
    // The new body follows the old bytes, which may contain a trace token. Its version byte is skipped.
    const kept = copy.bytes.subarray(0, copy.tokenEnd);
    copy.bytes = Buffer.concat([kept, encode(request)]);
    copy.bodyStart = kept.length + 1;
    copy.bodyEnd = copy.bytes.length;
    return copy;
  }
}

function renamed(option: Term, real: Atom, mirror: Atom): Term {
  const [key, fun, more] = elementsOf(option);
  if (key !== EXPAND_FUN || !(fun instanceof Fun) || more !== undefined) return option;
  const free = fun.free.map((value) => (value instanceof Atom && value.text === real.text ? mirror : value));
  return tuple(EXPAND_FUN, new Fun({ ...fun, free }));
}

async function versions(call: (request: Term) => Promise<Term>): Promise<Versions> {
  const ask = (request: Term): Promise<string | undefined> => call(request).then(stringOf, () => undefined);
  const [otp, elixir] = await Promise.all([ask(VERSION_REQUESTS.otp), ask(VERSION_REQUESTS.elixir)]);
  return { otp, elixir };
}
