import { trunkError } from "./errors.ts";

/** The NATS subjects of one link, as seen from one of its two sites. */
export interface LinkSubjects {
  /** The dialing site publishes the first message of a connection here. */
  readonly hello: string;
  /** The subject on which we publish all other messages. */
  readonly outgoing: string;
  /** The subject on which we receive the remote site's messages. */
  readonly incoming: string;
  /**
   * The listening site publishes here when it starts to listen. That tells the dialing site that all earlier
   * connections are gone.
   */
  readonly listening: string;
}

/**
 * Builds the NATS subjects, which all have the form `PREFIX.FROM.TO.KIND.LINK`. FROM is the site that
 * publishes, and TO is the site that subscribes. KIND is `hello`, `data` or `listening`. LINK is the link's
 * name, with each word as a separate token. A bridge names a link after the two clusters that it connects.
 */
export class NatsSubjects {
  readonly #prefix: string;

  /** @throws IsthmusError `TRUNK_OPTIONS_INVALID` */
  constructor(prefix = "isthmus.trunk") {
    if (!/^[^\s.*>]+(\.[^\s.*>]+)*$/.test(prefix)) {
      throw trunkError(
        "TRUNK_OPTIONS_INVALID",
        "The NATS subject prefix is invalid. Use words separated by dots, without spaces or wildcards, such as isthmus.trunk.",
      );
    }
    this.#prefix = prefix;
  }

  /** Returns the subjects of a link as the dialing site sees them. */
  dialing(site: string, peer: string, link: string): LinkSubjects {
    return this.#link(token(site), token(peer), link.split(" ").map(clusterToken).join("."), true);
  }

  /** The subject that the listening site publishes to when it starts. */
  listening(site: string, peer: string, link: string): string {
    return this.dialing(peer, site, link).listening;
  }

  /** The wildcard subject that matches the first message of every connection to `site`. */
  hellos(site: string): string {
    return `${this.#prefix}.*.${token(site)}.hello.>`;
  }

  /** The listening site's subjects for a connection whose first message arrived on the subject `hello`. */
  accepting(hello: string): LinkSubjects {
    const [from = "", to = "", , ...link] = hello.slice(this.#prefix.length + 1).split(".");
    return this.#link(from, to, link.join("."), false);
  }

  #link(dialing: string, accepting: string, link: string, isDialing: boolean): LinkSubjects {
    const there = `${this.#prefix}.${dialing}.${accepting}`;
    const back = `${this.#prefix}.${accepting}.${dialing}`;
    const data = [`${there}.data.${link}`, `${back}.data.${link}`] as const;
    const [outgoing, incoming] = isDialing ? data : [data[1], data[0]];
    return { hello: `${there}.hello.${link}`, outgoing, incoming, listening: `${back}.listening.${link}` };
  }
}

/**
 * Turns a name into one subject token. Each UTF-8 byte other than an ASCII letter, a digit, `_` or `-` is
 * escaped as `=` and two hex digits.
 */
function token(name: string): string {
  return Array.from(Buffer.from(name), (byte) =>
    /[A-Za-z0-9_-]/.test(String.fromCharCode(byte))
      ? String.fromCharCode(byte)
      : `=${byte.toString(16).padStart(2, "0")}`,
  ).join("");
}

/**
 * Like {@link token}, but for a cluster name inside a link name. The bridge has already escaped every special
 * character in the cluster name except dots, so this function must not escape the `=` sequences again.
 */
function clusterToken(word: string): string {
  if (word === "") return "=";
  return word
    .split(/(=[0-9a-f]{2})/)
    .map((part, index) => (index % 2 === 1 ? part : token(part)))
    .join("");
}
