import type { HiddenNode, Process } from "@isthmus/core";
import { Atom, atom, Pid, type Term, Tuple, tuple } from "@isthmus/etf";

const IO_REQUEST = atom("io_request");
const IO_REPLY = atom("io_reply");
const OK = atom("ok");
const EOF = atom("eof");
const ENOTSUP = tuple(atom("error"), atom("enotsup"));

/**
 * Starts the group leader for called functions whose node has no `user`. This process discards their output
 * and answers reads with `eof`. The caller's own group leader is not safe to use, because an io request can
 * make it run any function.
 */
export function startIoSink(node: HiddenNode): Process {
  return node.spawn({
    trapExit: true,
    onMessage: (message, self) => {
      if (!(message instanceof Tuple) || message.size !== 4) return;
      const [kind, from, as, request] = message.elements as readonly [Term, Term, Term, Term];
      if (kind === IO_REQUEST && from instanceof Pid) self.send(from, tuple(IO_REPLY, as, answer(request)));
    },
  });
}

function answer(request: Term): Term {
  if (!(request instanceof Tuple)) return ENOTSUP;
  const [kind] = request.elements;
  if (!(kind instanceof Atom)) return ENOTSUP;
  if (kind.text === "put_chars") return OK;
  return kind.text.startsWith("get_") && kind.text !== "get_geometry" ? EOF : ENOTSUP;
}
