import type { Atom, Pid, Reference, Term, Tuple } from "@isthmus/etf";
import type { TermBuilder } from "@isthmus/etf/internal";
import type { IsthmusError } from "@isthmus/wire";
import type { Address, ProcessAddress } from "./address.ts";
import type { ReceiveOptions } from "./mailbox.ts";

/** What to do with a message when the mailbox is full. */
export type MailboxOverflow =
  /**
   * The message is dropped. The next `receive`, or the `for await` loop, fails with a `MAILBOX_FULL` error
   * that says how many messages were lost.
   */
  | "drop"
  /**
   * Applies backpressure by pausing the sender's connection until the mailbox is half empty. This delays
   * everything from that node, including replies, so do not call that node from the receive loop. Messages
   * from local processes are queued without limit.
   */
  | "pause"
  /** The process exits with reason `mailbox_full`. */
  | "exit";

/**
 * The options for a new process, such as its name, its handler or mailbox, and how it treats exit signals.
 */
export interface SpawnOptions {
  /**
   * Called synchronously for each message, in order. A process with this handler has no mailbox and cannot
   * `receive`. This is the fastest way to handle messages, because only the decoded message is allocated.
   *
   * If the handler throws or its promise is rejected, the process exits, as it would on a BEAM. Use
   * {@link raise} to choose the reason. Other errors become `{js_error, Message}`. The process does not wait
   * for the promise before it handles the next message.
   */
  readonly onMessage?: ((message: Term, process: Process) => unknown) | undefined;
  /** Called once, when the process has exited. */
  readonly onExit?: ((reason: Term, process: Process) => void) | undefined;
  /** The name to register the process under. */
  readonly name?: string | Atom | undefined;
  /** See {@link Process.trapExit}. @default false */
  readonly trapExit?: boolean | undefined;
  /**
   * By default, the binaries in a message are views of the received chunk. They stay valid, but keep the
   * whole chunk in memory (up to 64 KiB, or the size of the message). Set this to true to copy each message
   * first, which is useful if the process keeps small parts of messages.
   * @default false
   */
  readonly copyBinaries?: boolean | undefined;
  /**
   * Leaves messages from other nodes encoded. `onMessage` gets a `TermReader` positioned at the message, and
   * the connection.
   * @internal
   */
  readonly encoded?: boolean | undefined;
  /** Makes the binaries and maps of the messages from other nodes. @internal */
  readonly builder?: TermBuilder | undefined;
  /**
   * Called in place of `onMessage` for a message that exceeds the limits for decoding.
   * @param head the first elements of the message's tuple, up to the first one that contains other terms
   * @internal
   */
  readonly onRefused?: ((head: readonly Term[], node: string) => void) | undefined;
  /**
   * Called when the node begins to drain. Servers keep accepting requests until the promise has resolved.
   * @internal
   */
  readonly onDrain?: (() => Promise<void>) | undefined;
  /** The maximum number of messages in the mailbox, 1 or more. @default 10000 */
  readonly mailboxLimit?: number | undefined;
  /** @default "drop" */
  readonly mailboxOverflow?: MailboxOverflow | undefined;
  readonly groupLeader?: Pid | undefined;
}

/**
 * Reports that a monitored process has exited, does not exist (`noproc`), or is on a node that disconnected
 * (`noconnection`).
 */
export interface Down {
  readonly ref: Reference;
  /** The pid or registered name that was monitored. */
  readonly target: Pid | { readonly name: Atom; readonly node: Atom };
  readonly reason: Term;
  /**
   * If `reason` is `noconnection`, this error says why there is no connection. If `reason` is `unknown`, this
   * error says why the real reason could not be decoded.
   */
  readonly error?: IsthmusError | undefined;
}

/**
 * How long a monitor's alias stays active:
 * - `explicit`: until you call {@link Process.unalias}.
 * - `demonitor`: until you call `unalias`, or the monitor is removed or fires.
 * - `reply`: like `demonitor`, but the first message to the alias also removes both the alias and the
 *   monitor.
 */
export type AliasMode = "explicit" | "demonitor" | "reply";

/** How a monitor reports an exit, and whether it is also an alias. */
export interface MonitorOptions {
  /** Called instead of sending the `'DOWN'` message. */
  readonly onDown?: ((down: Down) => void) | undefined;
  /**
   * Makes the monitor's reference an alias for this process, like the `alias` option of `erlang:monitor/3`.
   */
  readonly alias?: AliasMode | undefined;
  /** Receives the messages that are sent to the alias, instead of the process's mailbox or handler. */
  readonly onMessage?: ((message: Term) => void) | undefined;
  /** Makes the binaries and maps of those messages. @internal */
  readonly builder?: TermBuilder | undefined;
}

/** How long an alias is active, and which handler receives its messages. */
export interface AliasOptions {
  /** Deactivate the alias after its first message. @default false */
  readonly once?: boolean | undefined;
  /** Receives the messages that are sent to the alias, instead of the process's mailbox or handler. */
  readonly onMessage?: ((message: Term) => void) | undefined;
}

/**
 * A local process with a pid, which other processes can send to, link to and monitor. Create one with
 * `ProcessTable.spawn`.
 *
 * A process follows Erlang's rules. Signals from one process to another arrive in order, even while the
 * connection is still being made, and delivery is not confirmed. Signals between local processes arrive later
 * in the same turn of the event loop. Their terms are not copied, so do not change a term after sending it.
 *
 * `for await` receives messages until the process exits. The loop throws if messages were lost because it was
 * too slow. After the process has exited, its methods throw `PROCESS_DEAD`.
 */
export interface Process extends AsyncIterable<Term> {
  readonly pid: Pid;
  /** False after the process has exited. */
  readonly alive: boolean;
  /** The exit reason, or undefined while the process is alive. */
  readonly exitReason: Term | undefined;
  /**
   * Resolves with the exit reason. Once you have asked for this promise, the program keeps running until
   * then.
   */
  readonly exited: Promise<Term>;
  /**
   * Whether exits of linked processes arrive as messages `{'EXIT', Pid, Reason}` instead of ending this
   * process.
   */
  trapExit: boolean;
  /** The process that receives the output of `io:format`. */
  readonly groupLeader: Pid;
  /**
   * The seq_trace token, `{Flags, Label, Serial, From, LastSerial}`, that is attached to sent messages. It is
   * taken from the last message received. Set it to start a trace, or set it to undefined to end one, as with
   * `seq_trace:set_token/1`.
   */
  traceToken: Tuple | undefined;
  readonly mailboxSize: number;
  /** The number of messages that were dropped because the mailbox was full. */
  readonly dropped: number;

  /**
   * Sends a message. If the receiver's node is not connected, the message is queued while we connect. If
   * connecting fails, the message is lost. The loss is logged, and `node.flushed()` throws. Sending never
   * blocks, so data for a slow peer piles up in memory until `ConnectionLimits.maxBacklogBytes` closes the
   * connection. When you send a lot, await `node.writable()` regularly.
   * @throws IsthmusError a code of `@isthmus/etf` when `message` cannot be encoded
   */
  send(to: Address, message: Term): void;

  /**
   * Receives the first matching message in the mailbox, or waits for one.
   * @throws IsthmusError `RECEIVE_TIMEOUT`, `PROCESS_DEAD`, or `OPTION_INVALID` for a process with
   *   `onMessage`. After messages were lost, it throws `MAILBOX_FULL` once, with their number in
   *   `context.lost`. The remaining messages can still be received.
   */
  receive<T extends Term = Term>(options?: ReceiveOptions<T>): Promise<T>;

  /**
   * Links this process to another. When either process exits, the other process gets an exit signal with its
   * reason. If `to` does not exist, the reason is `noproc`.
   */
  link(to: Pid): void;
  /** Removes a link. After this call, the other process's exit no longer affects this process. */
  unlink(from: Pid): void;

  /**
   * Monitors a process. When it exits, this process gets the message
   * `{'DOWN', Ref, process, Pid | {Name, Node}, Reason}`, or `onDown` is called.
   */
  monitor(target: ProcessAddress, options?: MonitorOptions): Reference;
  /** Removes a monitor. `flush` also removes its `'DOWN'` message from the mailbox. */
  demonitor(ref: Reference, options?: { readonly flush?: boolean }): void;

  /**
   * Monitors a node. This process gets the message `{nodedown, Node}` when `node` disconnects or cannot be
   * reached. Each call results in one such message.
   */
  monitorNode(node: string | Atom): void;
  /** Reverts one {@link Process.monitorNode}. */
  demonitorNode(node: string | Atom): void;

  /**
   * Creates an alias, which is a reference that other processes can send to until you call
   * {@link Process.unalias}.
   */
  alias(options?: AliasOptions): Reference;
  /** Deactivates an alias. @returns whether it was an active alias of this process */
  unalias(alias: Reference): boolean;

  /**
   * Exits the process. Linked and monitoring processes get `reason`. Linked processes do not exit if the
   * reason is `normal`.
   * @default normal
   */
  exit(reason?: Term): void;
  /**
   * Sends an exit signal, like `exit/2`. `kill` cannot be trapped. A process that does not trap exits ignores
   * `normal`.
   */
  exitOther(to: Pid, reason: Term): void;

  /** Sets the group leader of a process. */
  setGroupLeader(of: Pid, leader: Pid): void;
}
