import type { Pid } from "@isthmus/etf";
import { Link, type Owner, type Relations } from "./relations.ts";

/**
 * The links of one process, following "Link Protocol" in the distribution protocol's documentation. Each peer
 * pid is either unknown, linked, or being unlinked with an ID. The methods only update this state, and their
 * results tell the caller which signal to send.
 *
 * Once all signals have arrived, both processes agree on the state. They can disagree only if the peer uses
 * the old UNLINK without an ID and both processes act at the same time.
 */
export class Links {
  readonly #relations: Relations;
  readonly #owner: Owner;
  #lastId = 0;

  constructor(relations: Relations, owner: Owner) {
    this.#relations = relations;
    this.#owner = owner;
  }

  /** Links this process to `peer`. @returns whether to send LINK */
  link(peer: Pid): boolean {
    const link = this.#find(peer);
    if (link === undefined) this.linkArrived(peer);
    else if (link.unlinking === 0) return false;
    // Linking again cancels the pending unlink, and its late acknowledgement will be ignored.
    else link.unlinking = 0;
    return true;
  }

  linkArrived(peer: Pid): void {
    this.#relations.add(new Link(this.#owner, peer));
  }

  /**
   * Starts to unlink this process from `peer`.
   * @returns the ID for UNLINK_ID, or 0 if there is no link and so nothing to send
   */
  unlink(peer: Pid): number {
    const link = this.#find(peer);
    if (link?.unlinking !== 0) return 0;
    link.unlinking = ++this.#lastId;
    return link.unlinking;
  }

  /** Handles an incoming UNLINK_ID or UNLINK. */
  unlinkArrived(peer: Pid): void {
    const link = this.#find(peer);
    if (link?.unlinking === 0) this.#relations.remove(link);
  }

  /** Completes an unlink. Called when UNLINK_ID_ACK arrives, or directly if the peer will not send one. */
  ackArrived(peer: Pid, id: number | bigint): void {
    const link = this.#find(peer);
    if (link !== undefined && link.unlinking !== 0 && BigInt(id) === BigInt(link.unlinking))
      this.#relations.remove(link);
  }

  /** Handles an incoming EXIT by removing the link. @returns whether the link was active */
  exitArrived(peer: Pid): boolean {
    const link = this.#find(peer);
    if (link === undefined) return false;
    this.#relations.remove(link);
    return link.unlinking === 0;
  }

  /** Whether there is an active link. */
  has(peer: Pid): boolean {
    return this.#find(peer)?.unlinking === 0;
  }

  #find(peer: Pid): Link | undefined {
    return this.#owner.relations.get(Link.key(this.#owner, peer)) as Link | undefined;
  }
}
