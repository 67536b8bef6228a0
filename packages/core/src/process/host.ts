import type { Pid } from "@isthmus/etf";
import type { Signal } from "../channel/signal.ts";
import type { ProcessContext } from "./context.ts";
import type { LocalLoop } from "./local-loop.ts";
import type { Outbound } from "./outbound.ts";
import type { Registry } from "./registry.ts";

/** The services that a local process uses. */
export interface ProcessHost {
  readonly context: ProcessContext;
  readonly registry: Registry;
  readonly outbound: Outbound;
  readonly loop: LocalLoop;
  /** How many handlers are running at the moment, counting nested calls. */
  running: number;
  /** Large messages that have arrived and are being decoded. */
  readonly decoding: ReadonlySet<Signal>;
  /** Returns the group leader for processes that have not been given their own group leader. */
  defaultGroupLeader(): Pid;
}
