// The two sides of the handshake, as state machines without I/O. docs/contributing/trunk-protocol.md shows
// the message sequence, and run-handshake.ts runs either side over a connection.

import { randomBytes } from "node:crypto";
import { synchronous } from "@isthmus/wire/internal";
import {
  acceptingProof,
  type Credentials,
  dialingProof,
  type SessionState,
  sameProof,
} from "./authentication.ts";
import {
  booleanField,
  bytesField,
  countField,
  decodeGoodbye,
  decodeHello,
  decodeMessage,
  encodeHello,
  encodeMessage,
  helloVersions,
  type Message,
  malformed,
} from "./codec.ts";
import { trunkError } from "./errors.ts";
import type { TrunkLimits } from "./limits.ts";
import {
  FIRST_ARRAY,
  type Hello,
  KIND,
  MIN_WINDOW_BYTES,
  NONCE_BYTES,
  type Resumption,
  SESSION_BYTES,
  type SessionTerms,
  TRUNK_VERSIONS,
  type TrunkVersion,
} from "./protocol.ts";

/** The details that a site announces about itself in its HELLO message. */
export interface Introduction {
  readonly site: string;
  readonly limits: TrunkLimits;
  readonly metadata: Buffer;
}

/** The result of a successful handshake: the session, and the parameters that both sides have agreed on. */
export interface Established extends SessionState {
  readonly terms: SessionTerms;
}

/** One side of a handshake. It takes the peer's messages and returns the replies, but does no I/O itself. */
export interface Handshake {
  /** The message that opens the handshake, or undefined on the accepting side. */
  readonly first: Buffer | undefined;
  /** Set once the handshake has succeeded. */
  readonly established: Established | undefined;
  /**
   * Handles a message from the peer.
   * @returns the reply to send, if any
   * @throws IsthmusError `TRUNK_VERSION`, `TRUNK_AUTHENTICATION`, `TRUNK_SITE`, `TRUNK_LINK_UNKNOWN`,
   *   `TRUNK_PROTOCOL`, or the code that the peer sent with its refusal
   */
  receive(message: Buffer): Buffer | undefined;
}

export interface DialingOptions extends Introduction {
  /** The name of the site that we expect to answer. */
  readonly peer: string;
  /** See `DialOptions.onPeer`. */
  readonly onPeer?: ((site: string) => void) | undefined;
  /** See `SessionRequest.replace`. */
  readonly replace?: boolean | undefined;
  readonly link: string;
  readonly credentials: Credentials;
  readonly resume: Resumption | undefined;
  /**
   * Returns the peer's metadata while the session still has a connection. The handshake must then resume it,
   * or fail.
   */
  readonly connectedTo?: () => Buffer | undefined;
  readonly certificateNames: readonly string[] | undefined;
  /** The protocol versions to offer. @default {@link TRUNK_VERSIONS} */
  readonly versions?: readonly TrunkVersion[] | undefined;
}

/** The dialing side, which sends HELLO, PROOF and READY. */
export class DialingHandshake implements Handshake {
  readonly first: Buffer;
  established: Established | undefined;
  readonly #options: DialingOptions;
  readonly #hello: Hello;
  #answer: { readonly hello: Hello; readonly bytes: Buffer } | undefined;

  constructor(options: DialingOptions) {
    const { link, resume, credentials, versions = TRUNK_VERSIONS } = options;
    this.#options = options;
    this.#hello = {
      ...introduction(options),
      versions,
      link,
      resume,
      secret: credentials.secret !== undefined,
      ...(options.replace === true && { replace: true }),
    };
    this.first = encodeHello(this.#hello);
  }

  receive(bytes: Buffer): Buffer {
    const message = decode(bytes);
    return this.#answer === undefined ? this.#prove(message, bytes) : this.#welcomed(message, this.#answer);
  }

  #prove(message: Message, bytes: Buffer): Buffer {
    const { peer, onPeer, credentials, certificateNames } = this.#options;
    const hello = decodeHello(message);
    const [version] = hello.versions;
    if (hello.versions.length !== 1 || !this.#hello.versions.some(([major]) => major === version![0])) {
      throw malformed("it chose a protocol version that we did not offer");
    }
    if (hello.site !== peer && (onPeer === undefined || credentials.certificate)) {
      throw trunkError(
        "TRUNK_SITE",
        `Expected site ${peer} at this address, but site ${hello.site} answered. Check the address and the site names.`,
      );
    }
    checkCredentials(hello, credentials, certificateNames);
    // Stop before our proof, which would make another bridge end the session that it has with someone else.
    if (this.#options.connectedTo?.()?.equals(hello.metadata) === false) throw otherBridge();
    this.#answer = { hello, bytes };
    const { secret } = credentials;
    const transcript = { dialing: this.first, accepting: bytes };
    return encodeMessage(
      KIND.PROOF,
      secret === undefined ? Buffer.alloc(0) : dialingProof(secret, transcript),
    );
  }

  #welcomed(message: Message, answer: { readonly hello: Hello; readonly bytes: Buffer }): Buffer {
    if (message[0] !== KIND.WELCOME) throw malformed("it did not answer our PROOF message with WELCOME");
    const state: SessionState = {
      session: bytesField(message, 1, SESSION_BYTES),
      resumed: booleanField(message, 2),
      acknowledged: countField(message, 3),
    };
    const { resume, credentials } = this.#options;
    const { secret } = credentials;
    if (secret !== undefined) {
      const transcript = { dialing: this.first, accepting: answer.bytes };
      checkProof(acceptingProof(secret, transcript, state), bytesField(message, 4));
    }
    if (state.resumed && !resume?.session.equals(state.session)) {
      throw malformed("it resumed a session that we did not ask to resume");
    }
    if (!state.resumed && this.#options.connectedTo?.() !== undefined) throw otherBridge();
    this.established = { ...state, terms: terms(this.#hello, answer.hello, answer.hello.versions[0]!) };
    this.#options.onPeer?.(answer.hello.site);
    return encodeMessage(KIND.READY);
  }
}

/** A link that a site may connect to. */
export interface AcceptedLink extends Introduction {
  /** Called once the remote site has authenticated. Resumes the session or starts a new session. */
  start(resume: Resumption | undefined, terms: SessionTerms): SessionState;
}

export interface AcceptingOptions {
  readonly site: string;
  /**
   * Looks up the credentials for a site, and the link that it asks for. For an unknown site, the result has
   * neither.
   */
  readonly lookup: (
    site: string,
    link: string,
  ) => { readonly credentials: Credentials | undefined; readonly link: AcceptedLink | undefined };
  /** The limits to announce to an unknown site. */
  readonly limits: TrunkLimits;
  /** See `AcceptorOptions.decoy`. */
  readonly decoy?: ((site: string, link: string) => Buffer) | undefined;
  readonly certificateNames: readonly string[] | undefined;
  /** The protocol versions to accept. @default {@link TRUNK_VERSIONS} */
  readonly versions?: readonly TrunkVersion[] | undefined;
}

/** The accepting side, which sends HELLO and WELCOME. */
export class AcceptingHandshake implements Handshake {
  readonly first = undefined;
  established: Established | undefined;
  /** The site and link named in the peer's HELLO message. Undefined until that message has arrived. */
  peer: Pick<Hello, "site" | "link" | "replace"> | undefined;
  readonly #options: AcceptingOptions;
  #exchange: HelloExchange | undefined;
  #pending: Established | undefined;

  constructor(options: AcceptingOptions) {
    this.#options = options;
  }

  receive(bytes: Buffer): Buffer | undefined {
    // Session data has arrived before READY, so READY was lost. The peer already has the session, and will
    // resume it on the next connection.
    if (this.#pending !== undefined && bytes[0]! < FIRST_ARRAY)
      throw trunkError("TRUNK_GAP", "The last handshake message was lost in transit.");
    const message = decode(bytes);
    if (this.#exchange === undefined) return this.#answer(message, bytes);
    if (this.#pending === undefined) return this.#welcome(message, this.#exchange);
    if (message[0] !== KIND.READY) throw malformed("it did not answer our WELCOME message with READY");
    this.established = this.#pending;
    return undefined;
  }

  #answer(message: Message, bytes: Buffer): Buffer {
    const { site, limits, lookup, decoy, certificateNames, versions = TRUNK_VERSIONS } = this.#options;
    const version = common(versions, helloVersions(message));
    const theirs = decodeHello(message);
    this.peer = theirs;
    const known = lookup(theirs.site, theirs.link);
    // Treat an unknown site like a known site with a wrong secret. That way, an attacker cannot find out
    // which site names exist.
    const credentials = known.credentials ?? { secret: randomBytes(NONCE_BYTES), certificate: false };
    checkCredentials(theirs, credentials, certificateNames);
    const metadata = synchronous("decoy", decoy?.(theirs.site, theirs.link)) ?? Buffer.alloc(0);
    const unknownSite = { site, limits, metadata };
    const ours: Hello = {
      ...introduction(known.link ?? unknownSite),
      versions: [version],
      link: theirs.link,
      resume: undefined,
      secret: credentials.secret !== undefined,
    };
    const answer = encodeHello(ours);
    const transcript = { dialing: bytes, accepting: answer };
    this.#exchange = { link: known.link, credentials, theirs, ours, version, transcript };
    return answer;
  }

  #welcome(
    message: Message,
    { link, credentials, theirs, ours, version, transcript }: HelloExchange,
  ): Buffer {
    if (message[0] !== KIND.PROOF) throw malformed("it did not answer our HELLO message with PROOF");
    const { secret } = credentials;
    if (secret !== undefined) checkProof(dialingProof(secret, transcript), bytesField(message, 1));
    if (link === undefined) {
      throw trunkError(
        "TRUNK_LINK_UNKNOWN",
        `Site ${ours.site} has no link ${JSON.stringify(theirs.link)} with site ${theirs.site}. Configure the same two clusters at both sites.`,
        { context: { site: theirs.site, link: theirs.link } },
      );
    }
    const agreed = terms(ours, theirs, version);
    const state = link.start(theirs.resume, agreed);
    // `state.acknowledged` says how much of the peer's data we have read, and is sent to the peer in WELCOME.
    // Our session needs the opposite: how much of our data the peer has read. The peer sent that in its
    // HELLO.
    this.#pending = {
      ...state,
      acknowledged: state.resumed ? theirs.resume!.acknowledged : 0,
      terms: agreed,
    };
    const proof = secret === undefined ? Buffer.alloc(0) : acceptingProof(secret, transcript, state);
    return encodeMessage(KIND.WELCOME, state.session, state.resumed, state.acknowledged, proof);
  }
}

interface HelloExchange {
  readonly link: AcceptedLink | undefined;
  readonly credentials: Credentials;
  readonly theirs: Hello;
  readonly ours: Hello;
  readonly version: TrunkVersion;
  readonly transcript: { readonly dialing: Buffer; readonly accepting: Buffer };
}

function otherBridge(): Error {
  return trunkError(
    "TRUNK_SESSION_UNKNOWN",
    "A second connection reached a bridge that does not have the session, so the first one is kept.",
  );
}

function decode(bytes: Buffer): Message {
  const message = decodeMessage(bytes);
  if (message[0] === KIND.GOODBYE) throw decodeGoodbye(message);
  return message;
}

function introduction({
  site,
  limits,
  metadata,
}: Introduction): Omit<Hello, "versions" | "link" | "secret" | "resume"> {
  const { windowBytes: window, graceMs: grace } = limits;
  return { site, nonce: randomBytes(NONCE_BYTES), window, grace, metadata };
}

function terms(ours: Hello, theirs: Hello, version: TrunkVersion): SessionTerms {
  if (theirs.window < MIN_WINDOW_BYTES)
    throw malformed(`it announced a flow control window of less than ${MIN_WINDOW_BYTES} bytes`);
  return {
    version,
    windowBytes: Math.min(ours.window, theirs.window),
    graceMs: Math.min(ours.grace, theirs.grace),
    metadata: theirs.metadata,
  };
}

/**
 * Picks the highest major version that both sides support. The minor version is the lower of the two sides'
 * minor versions.
 * @throws IsthmusError `TRUNK_VERSION`
 */
function common(ours: readonly TrunkVersion[], theirs: readonly TrunkVersion[]): TrunkVersion {
  const shared = ours.flatMap(([major, minor]) =>
    theirs
      .filter(([other]) => other === major)
      .map(([, other]): TrunkVersion => [major, Math.min(minor, other)]),
  );
  shared.sort((one, other) => other[0] - one[0] || other[1] - one[1]);
  const [best] = shared;
  if (best !== undefined) return best;
  const list = (versions: readonly TrunkVersion[]): string =>
    versions.map(([major, minor]) => `${major}.${minor}`).join(", ");
  throw trunkError(
    "TRUNK_VERSION",
    `The sites have no trunk protocol version in common. The dialing site supports ${list(theirs)}, and the listening site supports ${list(ours)}. Upgrade the site with the older version.`,
    { context: { ours, theirs } },
  );
}

function checkCredentials(
  peer: Hello,
  { secret, certificate }: Credentials,
  names: readonly string[] | undefined,
): void {
  if (peer.secret !== (secret !== undefined)) {
    throw trunkError(
      "TRUNK_AUTHENTICATION",
      "Only one of the two sites is configured with a shared secret. Give both sites the same secret.",
    );
  }
  if (certificate && !names?.includes(peer.site)) {
    throw trunkError(
      "TRUNK_AUTHENTICATION",
      `The peer claims to be site ${peer.site}, but has no verified certificate with that name. The site name must be the certificate's common name or one of its DNS alternative names.`,
      { context: { names: names ?? [] } },
    );
  }
}

function checkProof(expected: Buffer, given: Buffer): void {
  if (sameProof(expected, given)) return;
  throw trunkError(
    "TRUNK_AUTHENTICATION",
    "Authentication failed because the secrets differ, or because the listening site does not know the dialing site. Configure both sites with each other's name and the same secret.",
  );
}
