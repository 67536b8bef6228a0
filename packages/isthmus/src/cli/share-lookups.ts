import dns, { type LookupOptions } from "node:dns";
import { isIP, type LookupFunction } from "node:net";
import { lookupHost } from "@isthmus/epmd-client/internal";

type Callback = Parameters<LookupFunction>[2];

/**
 * Replaces `dns.lookup` with our own resolver for the whole process. The libraries that connect to sites,
 * proxies, NATS and PostgreSQL then use our resolver too. Node.js runs only two system lookups at once, so
 * two hanging lookups would otherwise block all others, including the lookup of the lease service.
 * @returns a function that restores `dns.lookup`
 */
export function shareLookups(lookup: LookupFunction = lookupHost): () => void {
  const system = dns.lookup;
  const shared = (host: string, given: LookupOptions | number | Callback, callback?: Callback): void => {
    const options = typeof given === "object" ? given : typeof given === "number" ? { family: given } : {};
    const ask = host && isIP(host) === 0 ? lookup : (system as LookupFunction);
    ask(host, options, callback ?? (given as Callback));
  };
  dns.lookup = shared as typeof dns.lookup;
  return () => {
    dns.lookup = system;
  };
}
