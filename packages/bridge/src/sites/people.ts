import type { Duplex } from "node:stream";
import { type AcceptOptions, type LinkOptions, type SessionRequest, trunkError } from "@isthmus/trunk";
import type { IsthmusError, Logger } from "@isthmus/wire";
import { PEOPLE_LINK } from "../plan/people.ts";
import type { PeopleOptions } from "../plan/people-options.ts";
import type { Delivery } from "../router/delivery.ts";
import { RecordFile } from "./record-file.ts";
import { recordedSignal } from "./recorded-signal.ts";

/** Decides whether a person may start a session, and records their calls, spawns, messages and `exit/2` signals before they cross. */
export class People {
  readonly #logger: Logger;
  readonly #sessions = new Map<string, { readonly stream: Duplex; address: string }>();
  #names: ReadonlySet<string> = new Set();
  #file: RecordFile | undefined;
  #problem: string | undefined;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** Opens the record again. A failure does not fail the reload, which may be revoking someone. */
  configure(options: PeopleOptions | undefined): void {
    this.#names = new Set(Object.keys(options?.allow ?? {}));
    for (const person of this.#sessions.keys()) if (!this.has(person)) this.#end(person);
    this.#file?.close();
    this.#file = options && new RecordFile(options.record);
    this.#attempt((file) => file.open());
  }

  /** Whether a cluster or site belongs to a person. */
  has(name: string): boolean {
    return this.#names.has(name);
  }

  status() {
    const attached = Array.from(this.#sessions, ([person, { address }]) => ({ person, address }));
    return this.#file && { attached, problem: this.#problem };
  }

  /** Extends the options of a person's link. */
  link(options: LinkOptions): AcceptOptions {
    const { peer: person } = options;
    let address = "";
    return {
      ...options,
      // It is normal for a laptop to leave or to lose its network.
      logger: { ...this.#logger, warn: this.#logger.info },
      admit: (request) => {
        this.#admit(person, request);
        address = addressOf(request.wire);
      },
      onSession: (stream, metadata) => {
        this.#sessions.set(person, { stream, address });
        stream.once("close", () => this.#sessions.get(person)?.stream === stream && this.#end(person));
        options.onSession(stream, metadata);
      },
    };
  }

  /** Records a failed handshake, if it came from `isthmus attach`. */
  refused(peer: { site: string; link: string; wire: string }, { code, message }: IsthmusError): void {
    if (peer.link !== PEOPLE_LINK) return;
    // The usual message is written for two sites, and deliberately does not say whether the name exists.
    const unproven = this.has(peer.site) ? "The secret is wrong." : "This name is not in people.allow.";
    const reason = code === "TRUNK_AUTHENTICATION" ? unproven : message;
    this.#write(peer.site, { event: "refused", address: addressOf(peer.wire), reason });
  }

  /** Returns the function that records a cluster's signals, if the cluster belongs to a person. See `Router.witness`. */
  witness(person: string): ((delivery: Delivery) => boolean) | undefined {
    if (!this.has(person)) return undefined;
    return (delivery) => {
      if (!this.#sessions.has(person)) return false;
      const fields = recordedSignal(delivery);
      return fields === undefined || this.#write(person, fields);
    };
  }

  close(): void {
    this.configure(undefined);
  }

  /** @throws IsthmusError `TRUNK_REFUSED` */
  #admit(person: string, { wire, resumes, holder, replace }: SessionRequest): void {
    if (!resumes && !replace && holder !== undefined)
      throw trunkError(
        "TRUNK_REFUSED",
        `${person} is already attached from ${addressOf(holder)}. Add --replace to end that connection.`,
      );
    const address = addressOf(wire);
    const session = this.#sessions.get(person);
    if (session !== undefined) {
      if (resumes) session.address = address;
      // The trunk ends the old session itself, and tells the other laptop why.
      else if (this.#sessions.delete(person)) this.#write(person, { event: "detached" });
    }
    if (!this.#write(person, { event: resumes ? "resumed" : "attached", address }))
      throw trunkError("TRUNK_REFUSED", "Nobody can attach, because the bridge cannot write its record.");
  }

  #end(person: string): void {
    this.#sessions.get(person)?.stream.destroy();
    if (this.#sessions.delete(person)) this.#write(person, { event: "detached" });
  }

  /** @returns whether the line was written */
  #write(person: string, fields: object): boolean {
    return this.#attempt((file) => file.append(JSON.stringify({ time: new Date(), person, ...fields })));
  }

  /** Uses the file, and disconnects everyone if that fails. @returns whether it worked */
  #attempt(use: (file: RecordFile) => void): boolean {
    if (this.#file === undefined) return false;
    try {
      use(this.#file);
      this.#problem = undefined;
      return true;
    } catch (error) {
      const { message: reason } = error as Error;
      if (reason !== this.#problem) this.#logger.error({ reason }, "record not written");
      this.#problem = reason;
      for (const { stream } of this.#sessions.values()) stream.destroy();
      this.#sessions.clear();
      return false;
    }
  }
}

/** Takes the IP address from the description of a connection. */
function addressOf(wire: string): string {
  return wire.replace(/^\w+ (::ffff:)?|:\d+$/g, "");
}
