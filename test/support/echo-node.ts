import type { HiddenNode, Process } from "@isthmus/core";
import { type Atom, atom, type Pid, type Term, Tuple } from "@isthmus/etf";

/** The echo process of `isthmus conform`, with all its requests. */
export function serveEcho(node: HiddenNode, name?: string): Process {
  const exits: Term[] = [];
  const questions: Record<string, () => Term> = {
    self: () => self.pid,
    spawn: () => serveEcho(node).pid,
    exits: () => exits,
    alias: () => self.alias({ once: true }),
    group_leader: () => self.groupLeader,
  };
  const orders: Record<string, (...args: Term[]) => unknown> = {
    stop: (reason) => setImmediate(() => self.alive && self.exit(reason)),
    link: (pid) => self.link(pid as Pid),
    unlink: (pid) => self.unlink(pid as Pid),
    monitor: (pid) => self.monitor(pid as Pid),
    spawn_monitor: (on) =>
      node.processes.spawnOn(on as Atom, "erlang", "node", [], { monitor: true, as: self }).catch(() => {}),
    send: (to, on, message) => self.send({ name: to as Atom, node: on as Atom }, message!),
  };
  const self: Process = node.serve(
    name,
    {
      call(request) {
        if (!(request instanceof Tuple)) return questions[(request as Atom).text]?.() ?? request;
        const [label, ...args] = request.elements;
        const order = orders[(label as Atom | undefined)?.text ?? ""];
        order?.(...args);
        return order === undefined ? request : atom("ok");
      },
      // 'EXIT' and 'DOWN' end with the reason
      info: (message) => message instanceof Tuple && exits.push(message.elements.at(-1)!),
    },
    { trapExit: true },
  );
  return self;
}
