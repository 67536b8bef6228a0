import type { IsthmusError } from "@isthmus/wire";
import { expectedError, type HandshakeOutcome, type HandshakeStep, outOfOrder } from "./handshake.ts";
import { malformed } from "./messages.ts";

/*
 * All valid transitions of both roles. Every other message is an error. A test compares the diagram in the
 * README with this table.
 */

/**
 * The possible next states for each state and message (or `start`). Every state may also lead to `failed`.
 */
export const TRANSITIONS = {
  initiator: {
    idle: { start: ["awaiting_status"] },
    awaiting_status: { status: ["awaiting_challenge"], named: ["awaiting_challenge"] },
    awaiting_challenge: { challenge: ["awaiting_ack"] },
    awaiting_ack: { ack: ["done"] },
    done: {},
    failed: {},
  },
  acceptor: {
    idle: { start: ["awaiting_name"] },
    awaiting_name: { name: ["awaiting_answer", "awaiting_complement", "awaiting_reply"] },
    awaiting_answer: { status: ["awaiting_complement", "awaiting_reply"] },
    awaiting_complement: { complement: ["awaiting_reply"] },
    awaiting_reply: { reply: ["done"] },
    done: {},
    failed: {},
  },
} as const;

/** State of an initiator. */
export type InitiatorState =
  | { readonly kind: "idle" }
  | { readonly kind: "awaiting_status" }
  | {
      readonly kind: "awaiting_challenge";
      readonly localName: string;
      readonly localCreation: number;
      readonly replacesOld: boolean;
    }
  | { readonly kind: "awaiting_ack"; readonly challenge: number; readonly outcome: HandshakeOutcome }
  | Ended;

/** What an acceptor knows about the initiator. */
export interface AcceptedName {
  readonly peer: string;
  readonly peerCreation: number;
  /**
   * The peer's flags, with `MANDATORY_25_DIGEST` expanded. In the old handshake format, only the low 32 flags
   * are known until the complement message arrives.
   */
  readonly peerFlags: bigint;
  readonly old: boolean;
  /** The flags that we announced to this peer. */
  readonly flags: bigint;
  readonly replacesOld: boolean;
}

/** State of an acceptor. */
export type AcceptorState =
  | { readonly kind: "idle" }
  | { readonly kind: "awaiting_name" }
  | { readonly kind: "awaiting_answer"; readonly name: AcceptedName }
  | { readonly kind: "awaiting_complement"; readonly name: AcceptedName; readonly challenge: number }
  | { readonly kind: "awaiting_reply"; readonly name: AcceptedName; readonly challenge: number }
  | Ended;

/** The final states of both roles. */
export type Ended =
  | { readonly kind: "done"; readonly outcome: HandshakeOutcome }
  | { readonly kind: "failed"; readonly error: IsthmusError };

/** The logic that both roles share: checking the order of calls and messages, and handling failure. */
export abstract class HandshakeMachine<
  State extends { readonly kind: string },
  Message extends { readonly kind: string },
> {
  protected current: State | Ended;
  protected abstract readonly role: keyof typeof TRANSITIONS;
  protected abstract readonly decode: (frame: Buffer) => Message;
  protected abstract handle(message: Message): HandshakeStep;

  constructor(initial: State) {
    this.current = initial;
  }

  get state(): State | Ended {
    return this.current;
  }

  protected get ended(): boolean {
    return this.current.kind === "done" || this.current.kind === "failed";
  }

  protected checkNotStarted(): void {
    if (this.current.kind !== "idle") throw outOfOrder("The handshake has already been started");
  }

  /**
   * Processes one frame, without keeping a reference to it. Errors caused by the peer are returned in the
   * step's `error`.
   * @throws IsthmusError `HANDSHAKE_OUT_OF_ORDER` if the handshake has not started or has already ended.
   *   Unexpected errors from `decide` are rethrown.
   */
  receive(frame: Buffer): HandshakeStep {
    const { kind } = this.current;
    if (kind === "idle" || this.ended)
      throw outOfOrder(`The handshake received a frame in the state ${kind}`);
    try {
      const message = this.decode(frame);
      const row: Readonly<Record<string, object>> = TRANSITIONS[this.role];
      if (!(message.kind in row[kind]!)) throw malformed(`a ${message.kind} message in state ${kind}`);
      return this.handle(message);
    } catch (error) {
      return this.fail(expectedError(error));
    }
  }

  protected fail(error: IsthmusError, write: readonly Buffer[] = []): HandshakeStep {
    this.current = { kind: "failed", error };
    return { write, error };
  }
}
