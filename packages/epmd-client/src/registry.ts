import { isRegistrableName, MAX_NAME_BYTES } from "./names.ts";
import type { ReplyNode } from "./replies.ts";

/** A node in the registry. Its buffers are copies, so they do not keep the received bytes in memory. */
export interface RegisteredNode extends ReplyNode {
  /** The node's 32-bit creation, which is always at least 4. */
  readonly creation: number;
  /** The ID of the connection that holds the registration. */
  readonly owner: number;
}

/** Bounds the memory that a {@link NodeRegistry} can use. */
export interface RegistryLimits {
  /** The maximum number of registered names. Default 1000. */
  readonly maxNames?: number;
  /**
   * How many unregistered names keep their creation counter. Beyond this limit, the oldest counter is
   * dropped. Default 1000, as in epmd.
   */
  readonly maxUnusedNames?: number;
}

/** The outcome of a registration. */
export type RegisterResult =
  | { readonly ok: true; readonly creation: number }
  | { readonly ok: false; readonly reason: "taken" | "invalid" | "limit" };

/**
 * epmd's table of registered names and their connections. Each name also has a creation counter, which keeps
 * its value and is incremented when the name is registered again. This class does no I/O, and compares names
 * as bytes.
 */
export class NodeRegistry {
  readonly #maxNames: number;
  readonly #maxUnusedNames: number;
  /** The registered nodes by name, in the order of registration. */
  readonly #active = new Map<string, RegisteredNode>();
  readonly #byOwner = new Map<number, string>();
  /** The formerly registered nodes by name, in the order in which they were unregistered. */
  readonly #unused = new Map<string, RegisteredNode>();
  /** The encoded NAMES reply. It is cached until the names change, because many clients may ask at once. */
  namesReply: Buffer | undefined;

  constructor(limits: RegistryLimits = {}) {
    this.#maxNames = limits.maxNames ?? 1000;
    this.#maxUnusedNames = limits.maxUnusedNames ?? 1000;
  }

  get size(): number {
    return this.#active.size;
  }

  /**
   * Registers `node` for the connection `owner`, which must not have registered a node yet.
   * @param seconds the current Unix time, which is used as the first creation of a new name
   */
  register(owner: number, node: ReplyNode, seconds: number): RegisterResult {
    if (!isRegistrableName(node.name) || node.extra.length > MAX_NAME_BYTES)
      return { ok: false, reason: "invalid" };
    const key = node.name.toString("latin1");
    if (this.#active.has(key)) return { ok: false, reason: "taken" };
    if (this.#active.size >= this.#maxNames) return { ok: false, reason: "limit" };
    const before = this.#unused.get(key);
    const creation = legalCreation(before === undefined ? seconds : before.creation + 1);
    this.#unused.delete(key);
    this.namesReply = undefined;
    const copies = { name: Buffer.from(node.name), extra: Buffer.from(node.extra) };
    this.#active.set(key, { ...node, ...copies, creation, owner });
    this.#byOwner.set(owner, key);
    return { ok: true, creation };
  }

  /**
   * Removes the name that this connection registered. Returns false if the connection has not registered a
   * name.
   */
  unregister(owner: number): boolean {
    const key = this.#byOwner.get(owner);
    if (key === undefined) return false;
    this.#byOwner.delete(owner);
    this.namesReply = undefined;
    const node = this.#active.get(key)!;
    this.#active.delete(key);
    this.#unused.set(key, node);
    if (this.#unused.size > this.#maxUnusedNames) {
      const [oldest] = this.#unused.keys();
      this.#unused.delete(oldest!);
    }
    return true;
  }

  /** Returns the registered node with this name, if any. */
  find(name: Buffer): RegisteredNode | undefined {
    return this.#active.get(name.toString("latin1"));
  }

  /** Registered nodes, the newest first. */
  active(): RegisteredNode[] {
    return [...this.#active.values()].reverse();
  }

  /** Nodes that are no longer registered, the oldest first. */
  unused(): RegisteredNode[] {
    return [...this.#unused.values()];
  }
}

/** Truncates a counter to 32 bits and skips 0 to 3, which are reserved for older OTP releases. */
function legalCreation(counter: number): number {
  return Math.max(counter >>> 0, 4);
}
