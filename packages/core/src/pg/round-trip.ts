import { type Atom, atom, ImproperList, tuple } from "@isthmus/etf";
import { ALIAS } from "../process/atoms.ts";
import type { LocalProcess } from "../process/local-process.ts";

const SYSTEM = atom("system");
/**
 * The request of `sys:statistics(Scope, get)`. It changes nothing, whereas an unknown call would crash a
 * BEAM's scope.
 */
const STATISTICS = tuple(atom("debug"), tuple(atom("statistics"), atom("get")));

/**
 * Resolves when the scope `name` on `node` has handled everything that `process` has sent to it. It also
 * resolves if the node has no such scope or disconnects, and if `process` exits.
 */
export function roundTrip(process: LocalProcess, name: Atom, node: string): Promise<unknown> {
  if (!process.alive) return Promise.resolve();
  return new Promise((resolve) => {
    // Awaiting `process.exited` would keep the program running for as long as the scope is open.
    const stopWatching = process.whenExited(resolve);
    const done = (answer: unknown): void => {
      stopWatching();
      resolve(answer);
    };
    const ref = process.monitor({ name, node }, { alias: "reply", onMessage: done, onDown: done });
    process.send(
      { name, node },
      tuple(SYSTEM, tuple(process.pid, new ImproperList([ALIAS], ref)), STATISTICS),
    );
  });
}
