import type { Atom, Pid, Reference, Term, Tuple } from "@isthmus/etf";
import type { IsthmusError } from "@isthmus/wire";
import type { Address, ProcessAddress } from "./address.ts";
import type { ReceiveOptions } from "./mailbox.ts";

/** What to do with a message when the mailbox is full. */
export type MailboxOverflow =
  /** The message is lost. The next `receive`, or the `for await` loop, fails with `MAILBOX_FULL` and their number. */
  | "drop"
  /**
   * Applies backpressure: the sender's connection is paused until half of the mailbox has been received. That delays everything
   * from that node, so do not call it from the receive loop. Messages of local processes are kept without limit.
   */
  | "pause"
  /** The process exits with reason `mailbox_full`. */
  | "exit";

/** A new process's name, its handler or mailbox, and how it treats exits. */
export interface SpawnOptions {
  /**
   * Called for each message, in order and synchronously. The process then has no mailbox and cannot `receive`. This is
   * the fast way: only the decoded message is allocated. When it throws or its promise is rejected, the process exits,
   * as on a BEAM ({@link raise} chooses the reason; other errors become `{js_error, Message}`). Promises are not
   * awaited.
   */
  readonly onMessage?: (message: Term, process: Process) => unknown;
  /** Called once, when the process has exited. */
  readonly onExit?: (reason: Term, process: Process) => void;
  /** Name to register. */
  readonly name?: string | Atom;
  /** See {@link Process.trapExit}. @default false */
  readonly trapExit?: boolean;
  /**
   * Binaries in a message are views of the received chunk. They stay valid, but keep the whole chunk (up to 64 KiB, or
   * the size of the message) in memory. True copies each message first: use it for processes that keep small parts of
   * messages.
   * @default false
   */
  readonly copyBinaries?: boolean;
  /**
   * Messages of other nodes are not decoded: `onMessage` gets a `TermReader` at the message, and the connection.
   * @internal
   */
  readonly encoded?: boolean;
  /** The maximum number of messages in the mailbox, 1 or more. @default 10000 */
  readonly mailboxLimit?: number;
  /** @default "drop" */
  readonly mailboxOverflow?: MailboxOverflow;
  readonly groupLeader?: Pid;
}

/** A monitored process exited, does not exist (`noproc`), or its node has disconnected (`noconnection`). */
export interface Down {
  readonly ref: Reference;
  /** What was monitored. */
  readonly target: Pid | { readonly name: Atom; readonly node: Atom };
  readonly reason: Term;
  /** Why there is no connection, when `reason` is `noconnection`; why the reason cannot be read, when it is `unknown`. */
  readonly error?: IsthmusError | undefined;
}

/**
 * How long the alias of a monitor is active:
 * - `explicit`: until {@link Process.unalias};
 * - `demonitor`: also no longer than the monitor;
 * - `reply`: also for one message only, which removes the monitor.
 */
export type AliasMode = "explicit" | "demonitor" | "reply";

/** How a monitor reports an exit, and whether it is also an alias. */
export interface MonitorOptions {
  /** Called instead of sending the `'DOWN'` message. */
  readonly onDown?: (down: Down) => void;
  /** Makes the monitor's reference an alias of this process, as `erlang:monitor/3`. */
  readonly alias?: AliasMode;
  /** Called with messages to the alias instead of delivering them. */
  readonly onMessage?: (message: Term) => void;
}

/** How long an alias is active, and who gets its messages. */
export interface AliasOptions {
  /** Deactivate the alias after its first message. @default false */
  readonly once?: boolean;
  /** Called with messages to the alias instead of delivering them. */
  readonly onMessage?: (message: Term) => void;
}

/**
 * A local process with a pid, which other processes can send to, link to and monitor. Use `ProcessTable.spawn`.
 *
 * It follows the rules of Erlang: signals from one process to another arrive in order, also while the connection is
 * being made, and there is no confirmation. Signals between local processes arrive later in the same turn. Their terms
 * are not copied, so do not change them afterwards.
 *
 * `for await` receives messages until the process exits, or until some were lost because it is too slow. Methods throw
 * `PROCESS_DEAD` after the process has exited.
 */
export interface Process extends AsyncIterable<Term> {
  readonly pid: Pid;
  /** False after the process has exited. */
  readonly alive: boolean;
  /** The exit reason; undefined while it is alive. */
  readonly exitReason: Term | undefined;
  /** Resolves with the exit reason. */
  readonly exited: Promise<Term>;
  /** Whether exits of linked processes arrive as messages `{'EXIT', Pid, Reason}` instead of ending this process. */
  trapExit: boolean;
  /** The process that receives text of `io:format`. */
  readonly groupLeader: Pid;
  /**
   * The seq_trace token `{Flags, Label, Serial, From, LastSerial}` of sent messages. It is the token of the message
   * that was received last. Set it to start a trace, or to undefined to end it (kernel `seq_trace:set_token/1`).
   */
  traceToken: Tuple | undefined;
  readonly mailboxSize: number;
  /** Messages that were dropped because the mailbox was full. */
  readonly dropped: number;

  /**
   * Sends a message. If its node is not connected, the message is queued until it is. If connecting fails, the message is lost,
   * which the log and `node.flushed()` report. Sending never blocks, so data for a slow peer piles up in memory until
   * `ConnectionLimits.maxBacklogBytes` closes the connection. When you send a lot, await `node.writable()` regularly.
   * @throws IsthmusError a code of `@isthmus/etf` when `message` cannot be encoded
   */
  send(to: Address, message: Term): void;

  /**
   * Receives the first matching message in the mailbox, or waits for it.
   * @throws IsthmusError `RECEIVE_TIMEOUT`, `PROCESS_DEAD`, `MAILBOX_FULL` once after messages were lost (`context.lost`
   * is their number; the others are still there), `OPTION_INVALID` for a process with `onMessage`
   */
  receive<T extends Term = Term>(options?: ReceiveOptions<T>): Promise<T>;

  /** Links two processes: when one exits, the other gets its reason; `noproc` for a process that does not exist. */
  link(to: Pid): void;
  /** Removes a link. Afterwards no exit signal of that process arrives. */
  unlink(from: Pid): void;

  /**
   * Monitors a process. When it exits, this process gets the message `{'DOWN', Ref, process, Pid | {Name, Node},
   * Reason}`, or `onDown` is called.
   */
  monitor(target: ProcessAddress, options?: MonitorOptions): Reference;
  /** Removes a monitor. `flush` also removes its `'DOWN'` message from the mailbox. */
  demonitor(ref: Reference, options?: { readonly flush?: boolean }): void;

  /**
   * Sends a message `{nodedown, Node}` when the connection to `node` is lost or cannot be made. One message for each
   * call.
   */
  monitorNode(node: string | Atom): void;
  /** Reverts one {@link Process.monitorNode}. */
  demonitorNode(node: string | Atom): void;

  /** Makes an alias: a reference that others can send to, until {@link Process.unalias}. */
  alias(options?: AliasOptions): Reference;
  /** @returns whether it was an active alias of this process */
  unalias(alias: Reference): boolean;

  /** Exits. Linked and monitoring processes get `reason`; `normal` does not end linked processes. @default normal */
  exit(reason?: Term): void;
  /** `exit/2`: sends an exit signal. `kill` cannot be trapped; processes that do not trap exits ignore `normal`. */
  exitOther(to: Pid, reason: Term): void;

  /** Sets the group leader of a process. */
  setGroupLeader(of: Pid, leader: Pid): void;
}
