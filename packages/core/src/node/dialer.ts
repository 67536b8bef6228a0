import { type Cookie, FLAG, type LocalSide } from "@isthmus/dist-handshake";
import { isIsthmusError, parseNodeName } from "@isthmus/wire";
import { synchronous } from "@isthmus/wire/internal";
import { coreError } from "../errors.ts";
import { type Attempt, type Dialled, type DialOptions, dialNode } from "./dial.ts";
import type { DynamicName } from "./options.ts";

/**
 * Our node's name, and the callbacks that {@link Dialer} uses to receive a dynamic name and to detect another
 * node with our name.
 */
export interface DialerOptions extends DialOptions {
  /** Our current name. */
  readonly name: string;
  /** Set if other nodes assign our name. */
  readonly dynamicName?: DynamicName | undefined;
  /** Called when another node has assigned us a name. */
  readonly onNamed: (name: string, creation: number) => void;
  /**
   * Checks whether another running node is connected to `peer` under our name. If `warns` is set, the other
   * node is also asked to log a warning.
   */
  readonly hasTwin: (
    peer: string,
    cookies: LocalSide["cookies"],
    options: DialOptions,
    warns: boolean,
  ) => Promise<boolean>;
}

/** The minimum time between two warnings that we send to another node with the same name as ours. */
const WARNING_MS = 600_000;

/** Connects to other nodes, without taking over the connection of another node that has our name. */
export class Dialer {
  readonly #options: () => DialerOptions;
  readonly #local: () => LocalSide;
  /**
   * The node that assigned our name. After we disconnect from that node, it may give our name to another
   * node.
   */
  #namer: string | undefined;
  #naming: Promise<unknown> | undefined;
  /** When we last warned another node that uses our name. */
  #warnedAt = Number.NEGATIVE_INFINITY;

  constructor(options: () => DialerOptions, local: () => LocalSide) {
    this.#options = options;
    this.#local = local;
  }

  /** @throws IsthmusError `NODE_NAME_TAKEN`, or any error of {@link dialNode} */
  async dial(peer: string, attempt: Attempt): Promise<Dialled> {
    const { dynamicName } = this.#options();
    if (dynamicName === undefined) return await this.#dialNamed(peer, attempt);
    // Only one node may assign our name, even if we connect to several at once.
    while (this.#naming !== undefined) await this.#naming.catch(() => undefined);
    if (this.#namer !== undefined) return await this.#dialNamed(peer, attempt);
    const named = this.#dialForName(peer, dynamicName, attempt);
    this.#naming = named;
    return await named.finally(() => {
      this.#naming = undefined;
    });
  }

  /**
   * Call this when `peer` has disconnected.
   * @returns whether `peer` had assigned our name. If so, we can no longer use the name.
   */
  lost(peer: string): boolean {
    if (peer !== this.#namer) return false;
    this.#namer = undefined;
    return true;
  }

  async #dialForName(
    peer: string,
    { from, host = parseNodeName(from).host }: DynamicName,
    attempt: Attempt,
  ): Promise<Dialled> {
    const local = this.#local();
    const nameless = { ...local, name: host, creation: 0, flags: local.flags | FLAG.NAME_ME };
    const dialed = await dialWithEachCookie(peer, nameless, this.#options(), attempt);
    this.#namer = peer;
    this.#options().onNamed(dialed.outcome.localName, dialed.outcome.localCreation);
    return dialed;
  }

  /**
   * Connects under our current name. The peer may already have a connection under that name. We replace that
   * connection if it is stale, but not if another running node is using it.
   */
  async #dialNamed(peer: string, attempt: Attempt): Promise<Dialled> {
    const options = this.#options();
    const dial = (replaces: () => boolean): Promise<Dialled> =>
      dialWithEachCookie(peer, this.#local(), { ...options, replaces }, attempt);
    const { replaces } = options;
    if (replaces !== undefined) return await dial(() => synchronous("replaces", replaces(peer)));
    try {
      return await dial(() => false);
    } catch (error) {
      if (!isIsthmusError(error) || error.code !== "HANDSHAKE_ALREADY_CONNECTED") throw error;
      const now = options.clock.now();
      const warns = now - this.#warnedAt >= WARNING_MS;
      if (!(await options.hasTwin(peer, this.#local().cookies, options, warns)))
        return await dial(() => true);
      if (warns) this.#warnedAt = now;
      throw coreError(
        "NODE_NAME_TAKEN",
        `${peer} is already connected to another node named ${options.name}. Stop the other node with that name, or rename this node.`,
        { context: { node: peer, name: options.name } },
      );
    }
  }
}

/**
 * A handshake can offer only one cookie, and while a cookie is being replaced we cannot know which one the
 * peer has.
 */
async function dialWithEachCookie(
  peer: string,
  local: LocalSide,
  options: DialOptions,
  attempt: Attempt,
): Promise<Dialled> {
  const all = (): readonly Cookie[] =>
    typeof local.cookies === "function" ? local.cookies(peer) : local.cookies;
  for (let first = 0; ; first++) {
    try {
      return await dialNode(peer, { ...local, cookies: () => all().slice(first) }, options, attempt);
    } catch (error) {
      if (!isIsthmusError(error) || error.code !== "HANDSHAKE_COOKIE_REJECTED" || first + 1 >= all().length)
        throw error;
    }
  }
}
