// Changes the few signals with which a remote shell would fail on a laptop, or would stop the production
// node.
//
// A shell halts the node that it runs on when its input ends. No command line shows whether that can happen,
// because scripts, pipes and terminals all play a part. The signals do show it, wherever the shell was
// started.

import { SIGNAL, type Signal } from "@isthmus/core/channel";
import { Atom, atom, encode, equals, Fun, Pid, Reference, type Term, TermReader, tuple } from "@isthmus/etf";
import { mirrorName } from "../mirror/mirror-names.ts";
import { elementsOf } from "../people/record-terms.ts";
import { LOOPBACK_NAMES } from "../plan/people.ts";
import { peekCall } from "../router/functions/peek-call.ts";
import { readTuple } from "../router/read-tuple.ts";
import type { Router } from "../router/router.ts";

const [IO_REQUEST, IO_REPLY] = [atom("io_request"), atom("io_reply")];
const [SETOPTS, EXPAND_FUN] = [atom("setopts"), atom("expand_fun")];
const [ERL_SCAN, RESERVED_WORD_FUN] = [atom("erl_scan"), atom("reserved_word_fun")];
const EOF = atom("eof");
const TERMINATED = tuple(atom("error"), atom("terminated"));
const HALT = tuple(atom("on_eof"), atom("halt"));
const STOP_EVALUATOR = tuple(atom("on_eof"), atom("stop_evaluator"));
/**
 * The function that starts IEx, and the position of its options, have changed with several releases of
 * Elixir.
 */
const IEX_FUNCTION = /^(iex|Elixir\.IEx):/;
/** A shell's requests have a few hundred bytes. Larger messages are not decoded at all. */
const MAX_REQUEST_BYTES = 2048;
const reader = new TermReader();

export class LaptopShells {
  readonly #laptop: Router;
  readonly #cluster: Router;
  /** The requests with which Erlang shells wait for input, by their reference on the laptop. */
  readonly #prompts = new Set<string>();

  constructor(laptop: Router, cluster: Router) {
    this.#laptop = laptop;
    this.#cluster = cluster;
  }

  fromLaptop(signal: Signal): Signal {
    if (signal.kind === SIGNAL.SPAWN_REQUEST) return withoutHalt(signal);
    return signal.kind === SIGNAL.SEND && this.#prompts.size > 0 ? this.#withoutEof(signal) : signal;
  }

  fromCluster(signal: Signal): Signal {
    const { kind, from } = signal;
    if (kind !== SIGNAL.SEND || signal.size > MAX_REQUEST_BYTES || !(from instanceof Pid)) return signal;
    const changed = readTuple(signal, reader, (_, size) => {
      if (size !== 4 || reader.term() !== IO_REQUEST) return undefined;
      const [sender, replyAs, request] = [reader.term(), reader.term(), reader.term()];
      if (replyAs instanceof Reference && isErlangPrompt(request))
        this.#prompts.add(String(this.#cluster.direction(this.#laptop).translator.reference(replyAs)));
      const [verb, options, more] = elementsOf(request);
      const real = this.#cluster.nodeOf(from);
      if (verb !== SETOPTS || !Array.isArray(options) || more !== undefined || real === undefined)
        return undefined;
      const renamed = options.map((option: Term) => withLoopbackName(option, real));
      return tuple(IO_REQUEST, sender, replyAs, tuple(SETOPTS, renamed));
    });
    return changed === undefined ? signal : withBody(signal, changed);
  }

  /**
   * The Erlang shell of OTP 25 always halts at `eof`. It only exits if it hears that its terminal has gone.
   */
  #withoutEof(signal: Signal): Signal {
    const changed = readTuple(signal, reader, (_, size) => {
      if (size !== 3 || reader.atom() !== IO_REPLY) return undefined;
      const replyAs = reader.term();
      if (!this.#prompts.delete(String(replyAs))) return undefined;
      const reply = reader.term();
      return (elementsOf(reply)[0] ?? reply) === EOF ? tuple(IO_REPLY, replyAs, TERMINATED) : undefined;
    });
    return changed === undefined ? signal : withBody(signal, changed);
  }
}

/** Makes IEx end only itself at the end of its input. */
function withoutHalt(signal: Signal): Signal {
  if (!IEX_FUNCTION.test(peekCall(signal)?.mfa ?? "")) return signal;
  const replace = (term: Term): Term => {
    if (Array.isArray(term)) return term.map(replace);
    return equals(term, HALT) ? STOP_EVALUATOR : term;
  };
  reader.reset(signal.bytes, signal.bodyStart, signal.bodyEnd, signal.atomRefs);
  return withBody(signal, replace(reader.term()));
}

/** Tells the shell's `get_until` request from that of `io:read/1`, whose caller expects an `eof`. */
function isErlangPrompt(request: Term): boolean {
  const [module, , args] = elementsOf(request).slice(3);
  const options: unknown = module === ERL_SCAN && Array.isArray(args) && args[1];
  return Array.isArray(options) && options.some((one: Term) => elementsOf(one)[0] === RESERVED_WORD_FUN);
}

/**
 * At each prompt, IEx sets the terminal's `expand_fun` to a fun that has captured `node()` and calls that
 * node when Tab is pressed. The laptop cannot reach that name, so it is replaced with the name of the node's
 * mirror.
 */
function withLoopbackName(option: Term, real: Atom): Term {
  const [key, fun, more] = elementsOf(option);
  if (key !== EXPAND_FUN || !(fun instanceof Fun) || more !== undefined) return option;
  const mirror = atom(mirrorName(LOOPBACK_NAMES, real.text));
  const free = fun.free.map((value) => (value instanceof Atom && value.text === real.text ? mirror : value));
  return tuple(EXPAND_FUN, new Fun({ ...fun, free }));
}

function withBody(signal: Signal, body: Term): Signal {
  const copy = signal.detach();
  // The new body follows the old bytes, which may contain a trace token and options. Its version byte is
  // skipped.
  const kept = copy.bytes.subarray(0, Math.max(copy.tokenEnd, copy.optionsEnd));
  copy.bytes = Buffer.concat([kept, encode(body)]);
  copy.bodyStart = kept.length + 1;
  copy.bodyEnd = copy.bytes.length;
  return copy;
}
