import type { Connection } from "@isthmus/core";
import { SIGNAL, type Signal } from "@isthmus/core/channel";
import { type Atom, atom, type Reference } from "@isthmus/etf";
import type { FunctionCall } from "../../policy/call-shape.ts";
import { OPERATION } from "../../policy/operation.ts";
import type { Traffic } from "../../traffic/traffic.ts";
import type { MirroredNode } from "../cluster.ts";
import { Delivery } from "../delivery.ts";
import { peekRouted } from "./peek-call.ts";

export const REX: Atom = atom("rex");

/** A spawn request or a message to `rex` on its way to the node that will run its function. */
export class FunctionRequest extends Delivery {
  /**
   * The function that the request asks for, or undefined if it is malformed. At first it comes from the
   * sender's own bytes. It is read again from the copy, before the request is judged.
   */
  called: FunctionCall | undefined;

  override start(source: Connection, signal: Signal, mirrored: MirroredNode | undefined): this {
    super.start(source, signal, mirrored);
    this.called = peekRouted(signal);
    return this;
  }

  get isCast(): boolean {
    return this.called?.operation === OPERATION.CAST;
  }

  /** Whether this is a message to `rex`, and not a spawn request. */
  get isForRex(): boolean {
    return this.signal.kind === SIGNAL.SEND;
  }

  override get functionCall(): FunctionCall | undefined {
    return this.called;
  }

  /** The caller monitors the bridge's `rex`, so the bridge must monitor the real `rex` on its behalf. */
  override get monitorRef(): Reference | undefined {
    return this.isForRex ? this.envelope.request : undefined;
  }

  override get mayBeReply(): boolean {
    return false;
  }

  /** Each request starts a process of its own, so no later message relies on it. */
  override get leavesGap(): boolean {
    return false;
  }

  override get traffic(): Traffic | undefined {
    return this.route?.traffic ?? this.resolved?.traffic.rpc;
  }
}
