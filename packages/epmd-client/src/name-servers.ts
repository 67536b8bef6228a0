// Looks up a host in DNS without using a thread. The system resolver sends its queries one after another, so
// a dead server or a slow search domain delays it by seconds. This module starts the next query while a slow
// query is still open, and then picks the answer that comes first in the search order.
import { promises } from "node:dns";

/** How long to wait for a query before also asking the next server, or trying the rest of the search list. */
const STAGGER_MS = 500;
/**
 * How long to wait for the second address family (IPv4 or IPv6) once the query for the preferred family has
 * been answered. Some servers and firewalls drop AAAA queries (RFC 4074).
 */
const SECOND_FAMILY_MS = 500;
/**
 * How long to keep waiting for the preferred address family once the query for the second family has returned
 * addresses.
 */
const PREFERRED_FAMILY_MS = 3000;
/** Each server is asked twice, because a packet may be lost. */
const ROUNDS = 2;
/**
 * The errors that prove that a server has replied. Any other error, whatever its name, means that it was not
 * reached.
 */
const ERROR_REPLIES = ["ESERVFAIL", "EREFUSED", "ENOTIMP", "EFORMERR", "EBADRESP", "EBADNAME"];
const QUERY = { timeout: 5000, tries: 1 };

/**
 * The addresses of a name. An empty list means that the name has no addresses, and undefined means that no
 * server answered.
 */
export type Answer = readonly string[] | undefined;

/** The parameters of {@link askNameServers}. */
export interface DnsLookup {
  /** The absolute names to try, in the order of the search list. */
  readonly names: readonly string[];
  /** The address families to ask for, the preferred one first. */
  readonly families: readonly (4 | 6)[];
  /** @default the machine's current name servers */
  readonly servers?: readonly string[] | undefined;
  /**
   * Cancels all queries. Abort this signal even after a successful lookup, because the remaining queries
   * would keep the process alive.
   */
  readonly signal: AbortSignal;
}

/** Tries the names in order, and returns the addresses of the first name that resolves. */
export async function askNameServers(lookup: DnsLookup): Promise<Answer> {
  const { names, families, servers = new promises.Resolver().getServers(), signal } = lookup;
  const resolvers = servers.map((server, i) => {
    const resolver = new promises.Resolver(QUERY);
    // Do not call `setServers` for the machine's first name server. A new resolver uses that server by
    // default, and `setServers` would lose the interface of a link-local address.
    if (i > 0 || lookup.servers !== undefined) resolver.setServers([server]);
    return resolver;
  });
  signal.addEventListener("abort", () => {
    for (const resolver of resolvers) resolver.cancel();
  });
  const queries = new Map<string, Promise<Answer>[]>();
  const start = (name: string): Promise<Answer>[] => {
    if (!queries.has(name))
      queries.set(
        name,
        families.map((family) => query(resolvers, name, family, signal)),
      );
    return queries.get(name)!;
  };
  void delay(STAGGER_MS).then(() => signal.aborted || names.forEach(start));
  for (const name of names) {
    const answer = await bothFamilies(start(name));
    if (answer === undefined || answer.length > 0) return answer;
  }
  // A slow query for the second address family may still return addresses, so wait for it briefly.
  const late = Promise.all([...queries.values()].flat());
  return (await Promise.race([late, delay(SECOND_FAMILY_MS)]))?.find((answer) => answer?.length) ?? [];
}

/**
 * Combines the IPv4 and IPv6 answers for one name. If one query is too slow, only the other query's answer is
 * returned.
 */
async function bothFamilies(queries: readonly Promise<Answer>[]): Promise<Answer> {
  const answers: Answer[] = [];
  await new Promise((enough) => {
    const all = queries.map(async (pending, i) => {
      const answer = await pending;
      answers[i] = answer;
      if (i === 0 && answer !== undefined) void delay(SECOND_FAMILY_MS).then(enough);
      else if (answer?.length) void delay(PREFERRED_FAMILY_MS).then(enough);
    });
    void Promise.all(all).then(enough);
  });
  return answers.some((answer) => answer !== undefined) ? answers.flatMap((one) => one ?? []) : undefined;
}

/**
 * Asks the servers in turn, and returns the first answer. If a server is slow, the next server is asked in
 * parallel.
 */
function query(
  resolvers: readonly promises.Resolver[],
  name: string,
  family: 4 | 6,
  signal: AbortSignal,
): Promise<Answer> {
  return new Promise((resolve) => {
    let isAnswered = false;
    /**
     * The result to return if no server gives an answer. It stays undefined if the servers cannot be reached.
     * An error reply such as SERVFAIL changes it to `[]`, so that the lookup tries the next name, as the
     * system resolver does.
     */
    let failure: Answer;
    const ask = async (resolver: promises.Resolver): Promise<void> => {
      try {
        resolve(await (family === 4 ? resolver.resolve4(name) : resolver.resolve6(name)));
        isAnswered = true;
      } catch (error) {
        const { code = "" } = error as NodeJS.ErrnoException;
        if (code === "ENOTFOUND" || code === "ENODATA") {
          resolve([]);
          isAnswered = true;
        } else if (ERROR_REPLIES.includes(code)) failure = [];
      }
    };
    const askAll = async (): Promise<Answer> => {
      const asked: Promise<void>[] = [];
      for (let i = 0; i < ROUNDS * resolvers.length && !isAnswered && !signal.aborted; i++) {
        asked.push(ask(resolvers[i % resolvers.length]!));
        await Promise.race([asked.at(-1), delay(STAGGER_MS)]);
      }
      await Promise.all(asked);
      return failure;
    };
    void askAll().then(resolve);
  });
}

/** A pause that does not keep the process alive. */
export function delay(ms: number): Promise<undefined> {
  return new Promise((resolve) => setTimeout(() => resolve(undefined), ms).unref());
}
