// A link is the long-lived relationship between two sites. It has at most one session at a time, and a
// session can outlive many connections. When the connection breaks, the link suspends the session and starts
// the grace timer. A handshake that resumes the session cancels the timer. If the timer fires or the peer
// starts a new session, the old session's stream ends with an error.

import { randomBytes } from "node:crypto";
import type { Duplex } from "node:stream";
import {
  type Clock,
  type IsthmusError,
  isIsthmusError,
  type Logger,
  type Timeout,
  type Timer,
} from "@isthmus/wire";
import { catching, logListenerFailure, millisecondsOf } from "@isthmus/wire/internal";
import {
  type CredentialOptions,
  type Credentials,
  checkSites,
  credentials,
  type SessionState,
} from "./authentication.ts";
import { encodeGoodbye, isName, malformed } from "./codec.ts";
import { trunkError } from "./errors.ts";
import type { Established, Introduction } from "./handshake.ts";
import { type TrunkLimits, trunkLimits } from "./limits.ts";
import { MAX_METADATA_BYTES, type Resumption, SESSION_BYTES, type SessionTerms } from "./protocol.ts";
import { Session, type SessionCounters } from "./session.ts";
import type { Wire } from "./wire.ts";

/**
 * A link is `down` when it has no session, and `up` when it is connected. It is `suspended` while its session
 * waits for a new connection. The session's stream stays writable during that time.
 */
export type TrunkState = "down" | "up" | "suspended";

/** The options of a link that apply to both the dialing side and the accepting side. */
export interface LinkOptions extends CredentialOptions {
  /** The remote site's name. A peer with any other name is refused. */
  readonly peer: string;
  /**
   * Distinguishes several links between the same two sites. Both sites must use the same name.
   * @default "main"
   */
  readonly link?: string | undefined;
  /**
   * Called when a session starts. The stream delivers each byte once and in order, across reconnections. The
   * stream is closed with an error when the session is lost. End or destroy the stream to start a new
   * session.
   * @param metadata the remote site's metadata
   */
  readonly onSession: (stream: Duplex, metadata: Buffer) => void;
  /** Up to 1 KiB of data to pass to the remote site's `onSession`. @default empty */
  readonly metadata?: Buffer | undefined;
  readonly limits?: Partial<TrunkLimits> | undefined;
}

/** What an authenticated peer asks for. */
export interface SessionRequest {
  /** Describes the peer's connection. */
  readonly wire: string;
  /**
   * Whether the peer continues the current session. Otherwise it starts a new session, which ends the current
   * one.
   */
  readonly resumes: boolean;
  /**
   * Describes the current session's connection. Undefined if there is no session, or if its connection is
   * broken.
   */
  readonly holder: string | undefined;
  /** Whether the peer wants a new session even if the current session is in use. */
  readonly replace: boolean;
}

/** A snapshot of a link for status displays. */
export interface TrunkStatus {
  readonly site: string;
  readonly peer: string;
  readonly link: string;
  readonly state: TrunkState;
  /** The peer's address, or undefined while there is no connection. */
  readonly wire: string | undefined;
  /** How many times a session was resumed. */
  readonly resumptions: number;
  /** How many sessions have ended. */
  readonly losses: number;
  /** Bytes that are waiting to be sent or acknowledged. */
  readonly outgoingBytes: number;
  /** Bytes that have arrived and are waiting to be read. */
  readonly incomingBytes: number;
  /** The counters of the current session. */
  readonly counters: Readonly<SessionCounters> | undefined;
  /** Why the last connection ended, or why the last connection attempt failed. */
  readonly lastReason: { readonly code: string; readonly message: string } | undefined;
}

/** {@link LinkOptions} after validation, with the defaults filled in. */
export interface CheckedLink extends Introduction {
  readonly peer: string;
  readonly link: string;
  readonly credentials: Credentials;
  readonly onSession: LinkOptions["onSession"];
}

/** @throws IsthmusError `TRUNK_OPTIONS_INVALID` */
export function checkLink(site: string, options: LinkOptions): CheckedLink {
  const { peer, link = "main", onSession, metadata = Buffer.alloc(0) } = options;
  checkSites(site, peer);
  if (!isName(link) || metadata.length > MAX_METADATA_BYTES) {
    throw trunkError(
      "TRUNK_OPTIONS_INVALID",
      `A link's name must be 1 to 255 bytes long and must not contain control characters. Its metadata must not exceed ${MAX_METADATA_BYTES} bytes.`,
      { context: { link, metadataBytes: metadata.length } },
    );
  }
  const limits = trunkLimits(options.limits);
  return { site, peer, link, onSession, metadata, limits, credentials: credentials(options) };
}

/** A link to a remote site. It has one session at a time, and each session can span several connections. */
export class TrunkLink {
  readonly site: string;
  readonly peer: string;
  readonly name: string;
  /** Called when the link needs a new connection. The dialing side sets this. */
  onWireLost: ((reason: IsthmusError) => void) | undefined;
  /** Called while the connection is open, but may be dead. The dialing side sets this. */
  onQuiet: (() => void) | undefined;
  /** Called once, when the link is closed. */
  onClosed: (() => void) | undefined;
  readonly #options: CheckedLink;
  readonly #clock: Clock;
  readonly #logger: Logger;
  #session: Session | undefined;
  /** Whether `onSession` was called for the session. */
  #announced = false;
  #wire: Wire | undefined;
  #grace: Timer | undefined;
  #closed = false;
  #resumptions = 0;
  #losses = 0;
  #lastReason: IsthmusError | undefined;
  #idleWaiters: (() => void)[] = [];

  /** Do not call this constructor directly. Use {@link dialTrunk} or {@link TrunkAcceptor.accept}. */
  constructor(options: CheckedLink, clock: Clock, logger: Logger) {
    this.#options = options;
    this.#clock = clock;
    this.#logger = logger;
    this.site = options.site;
    this.peer = options.peer;
    this.name = options.link;
  }

  get state(): TrunkState {
    if (!this.#announced) return "down";
    return this.#wire === undefined ? "suspended" : "up";
  }

  /** Whether `close` was called. */
  get closed(): boolean {
    return this.#closed;
  }

  /**
   * Waits up to `timeout` for the remote site to acknowledge everything that was written.
   * @returns true if everything was acknowledged, and false after a timeout or if the session was lost
   */
  async drain(timeout: Timeout): Promise<boolean> {
    const ms = millisecondsOf(timeout);
    const session = this.#session;
    if (session === undefined) return false;
    let timer: Timer | undefined;
    if (!session.idle) {
      await new Promise<void>((resolve) => {
        this.#idleWaiters.push(resolve);
        timer = this.#clock.after(ms, resolve, { keepAlive: true });
      });
    }
    timer?.cancel();
    return this.#session === session && session.idle;
  }

  /**
   * Closes the link and notifies the remote site. Data in flight is lost unless you call
   * {@link TrunkLink.drain} first.
   */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#lose(trunkError("TRUNK_CLOSED", `The trunk to site ${this.peer} was closed.`));
    this.onClosed?.();
  }

  /** Returns a snapshot of the link's state and counters. */
  status(): TrunkStatus {
    const session = this.#session;
    const reason = this.#lastReason;
    return {
      site: this.site,
      peer: this.peer,
      link: this.name,
      state: this.state,
      wire: this.#wire?.description,
      resumptions: this.#resumptions,
      losses: this.#losses,
      outgoingBytes: session?.outgoingBytes ?? 0,
      incomingBytes: session?.readableLength ?? 0,
      counters: session === undefined ? undefined : { ...session.counters },
      lastReason: reason === undefined ? undefined : { code: reason.code, message: reason.message },
    };
  }

  // ---- called by the dialing or accepting side

  /** Returns the session that our next HELLO asks to resume, or undefined if there is no session. */
  resumption(): Resumption | undefined {
    const session = this.#session;
    return session === undefined ? undefined : { session: session.id, acknowledged: session.taken };
  }

  /** Records why a connection attempt failed. */
  unreachable(reason: IsthmusError): void {
    this.#lastReason = reason;
  }

  /** Whether `resume` names the current session. */
  resumes(resume: Resumption | undefined): boolean {
    return this.#session !== undefined && resume?.session.equals(this.#session.id) === true;
  }

  /** Called on the accepting side once the peer has authenticated. */
  start(resume: Resumption | undefined, terms: SessionTerms): SessionState {
    const session = this.#session;
    if (session !== undefined && this.resumes(resume)) {
      this.#broken(
        trunkError(
          "TRUNK_BROKEN",
          "The remote site has opened a new connection, which replaces the current connection.",
        ),
      );
      return { session: session.id, resumed: true, acknowledged: session.taken };
    }
    this.#lose(
      trunkError(
        "TRUNK_REPLACED",
        `Site ${this.peer} started a new session. If this keeps happening, two bridges are using that site name.`,
      ),
    );
    const id = randomBytes(SESSION_BYTES);
    this.#session = this.#newSession(id, terms);
    this.#startGrace(terms.graceMs);
    return { session: id, resumed: false, acknowledged: 0 };
  }

  /** Called on the accepting side when READY arrives. */
  ready(established: Established, wire: Wire): void {
    // A later handshake may have replaced the session in the meantime.
    if (this.#closed || !this.#session?.id.equals(established.session)) wire.close();
    else this.#attach(this.#session, established.acknowledged, wire);
  }

  /** Called on the dialing side when WELCOME arrives. */
  welcomed(established: Established, wire: Wire): void {
    const { session: id, resumed, acknowledged, terms } = established;
    if (this.#closed) {
      wire.close();
    } else if (!resumed) {
      this.#lose(
        trunkError(
          "TRUNK_SESSION_UNKNOWN",
          `Site ${this.peer} has restarted, so it no longer has the session.`,
        ),
      );
      this.#session = this.#newSession(id, terms);
      this.#attach(this.#session, 0, wire);
    } else if (this.#session?.id.equals(id)) {
      this.#suspend(
        trunkError("TRUNK_SILENT", "The connection has stopped answering, so a new one replaces it."),
      );
      this.#attach(this.#session, acknowledged, wire);
    } else {
      wire.close();
      this.onWireLost?.(trunkError("TRUNK_GRACE_OVER", "The session ended while it was being resumed."));
    }
  }

  // ---- managing the session

  #newSession(id: Buffer, terms: SessionTerms): Session {
    const session: Session = new Session({
      id,
      terms,
      limits: this.#options.limits,
      clock: this.#clock,
      owner: {
        broken: (reason) => this.#broken(reason),
        failed: (reason) => this.#fail(reason),
        closed: () => {
          if (this.#session === session)
            this.#fail(trunkError("TRUNK_CLOSED", `The session with site ${this.peer} was closed.`));
        },
        idle: () => this.#wakeIdle(),
        quiet: this.onQuiet,
      },
    });
    return session;
  }

  #attach(session: Session, peerReceived: number, wire: Wire): void {
    this.#grace?.cancel();
    this.#wire = wire;
    wire.events = {
      message: (message) => session.receive(message),
      closed: (reason) => this.#broken(reason),
    };
    try {
      session.attach(wire, peerReceived);
    } catch (error) {
      this.#fail(
        isIsthmusError(error) ? error : malformed("its data caused an unexpected error (see `cause`)", error),
      );
      return;
    }
    const fields = { ...this.#fields(), wire: wire.description };
    if (this.#announced) {
      this.#resumptions++;
      this.#logger.info(fields, "trunk resumed");
      return;
    }
    this.#announced = true;
    this.#logger.info(fields, "trunk up");
    catching(
      () => this.#options.onSession(session, session.terms.metadata),
      (error) => this.#abandon(session, error),
    );
  }

  /** Ends a session whose `onSession` has failed, because nothing may be reading it. */
  #abandon(session: Session, error: unknown): void {
    logListenerFailure(this.#logger, "onSession", error);
    session.on("error", () => undefined);
    if (this.#session !== session) return;

    const message = `The session was closed, because onSession failed at site ${this.site}.`;
    this.#fail(trunkError("TRUNK_CLOSED", message, { cause: error }));
  }

  /** Suspends the session because its connection has ended or can no longer be used. */
  #broken(reason: IsthmusError): void {
    if (this.#wire === undefined) return;
    this.#suspend(reason);
    this.onWireLost?.(reason);
  }

  #suspend(reason: IsthmusError): void {
    const wire = this.#wire;
    const session = this.#session;
    if (wire === undefined || session === undefined) return;
    this.#wire = undefined;
    wire.events = undefined;
    wire.close();
    session.detach();
    this.#lastReason = reason;
    this.#startGrace(session.terms.graceMs);
    this.#logger.warn(this.#fields(reason), "trunk suspended");
  }

  #startGrace(ms: number): void {
    this.#grace?.cancel();
    this.#grace = this.#clock.after(ms, () => {
      this.#lose(
        trunkError(
          "TRUNK_GRACE_OVER",
          `Site ${this.peer} could not be reached for ${ms} ms, so the data in flight is lost.`,
          { context: { graceMs: ms } },
        ),
      );
    });
  }

  /** Ends the session. If the session was connected, this also asks the dialer for a new connection. */
  #fail(reason: IsthmusError): void {
    const connected = this.#wire !== undefined;
    this.#lose(reason);
    if (connected) this.onWireLost?.(reason);
  }

  #lose(reason: IsthmusError): void {
    this.#grace?.cancel();
    const session = this.#session;
    if (session === undefined) return;
    const wire = this.#wire;
    const announced = this.#announced;
    this.#session = undefined;
    this.#wire = undefined;
    this.#announced = false;
    if (wire !== undefined) {
      wire.events = undefined;
      wire.send(encodeGoodbye(reason));
      wire.close();
    }
    this.#wakeIdle();
    // Pass the error only if the stream was handed to `onSession`. Otherwise nothing would handle its `error`
    // event.
    session.destroy(announced ? reason : undefined);
    if (!announced) return;
    this.#losses++;
    this.#lastReason = reason;
    this.#logger.warn(this.#fields(reason), "trunk lost");
  }

  #fields(reason?: IsthmusError): Readonly<Record<string, unknown>> {
    const { site, peer, name: link } = this;
    return { site, peer, link, ...(reason && { code: reason.code, reason: reason.message }) };
  }

  #wakeIdle(): void {
    for (const wake of this.#idleWaiters.splice(0)) wake();
  }
}
