import { trunkError } from "./errors.ts";

/** Subjects of one link, as one of its sites uses them. */
export interface LinkSubjects {
  /** For the first message of a connection, from the dialing site. */
  readonly hello: string;
  /** For all other messages, from us and to us. */
  readonly outgoing: string;
  readonly incoming: string;
  /** Published by the listening site when it starts to listen: earlier connections are gone. */
  readonly listening: string;
}

/**
 * All subjects are `PREFIX.FROM.TO.KIND.LINK`: FROM is the site that publishes, TO the one that subscribes, KIND is `hello`,
 * `data` or `listening`, and LINK the words of the link's name, which are two clusters.
 */
export class NatsSubjects {
  readonly #prefix: string;

  /** @throws IsthmusError `TRUNK_OPTIONS_INVALID` */
  constructor(prefix = "isthmus.trunk") {
    if (!/^[^\s.*>]+(\.[^\s.*>]+)*$/.test(prefix)) {
      throw trunkError("TRUNK_OPTIONS_INVALID", "The prefix of the NATS subjects is not a valid subject.");
    }
    this.#prefix = prefix;
  }

  /** The subjects of the dialing site. */
  dialing(site: string, peer: string, link: string): LinkSubjects {
    return this.#link(token(site), token(peer), link.split(" ").map(clusterToken).join("."), true);
  }

  /** The subject that the listening site publishes to when it starts. */
  listening(site: string, peer: string, link: string): string {
    return this.dialing(peer, site, link).listening;
  }

  /** The first messages of all connections to a site. */
  hellos(site: string): string {
    return `${this.#prefix}.*.${token(site)}.hello.>`;
  }

  /** The subjects of the listening site for a connection whose first message came over `hello`. */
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

/** Turns a name into one subject token. Other characters than these become `=` and the hex digits of each UTF-8 byte. */
function token(name: string): string {
  return Array.from(Buffer.from(name), (byte) =>
    /[A-Za-z0-9_-]/.test(String.fromCharCode(byte))
      ? String.fromCharCode(byte)
      : `=${byte.toString(16).padStart(2, "0")}`,
  ).join("");
}

/** Like {@link token}, for a cluster name within a link name, where everything except dots is already escaped. */
function clusterToken(word: string): string {
  if (word === "") return "=";
  return word
    .split(/(=[0-9a-f]{2})/)
    .map((part, index) => (index % 2 === 1 ? part : token(part)))
    .join("");
}
