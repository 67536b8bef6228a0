import dns, { type LookupOptions } from "node:dns";
import { isIP, type LookupFunction } from "node:net";
import { lookupHost } from "@isthmus/epmd-client/internal";

type Callback = Parameters<LookupFunction>[2];

/**
 * Gives all connections of this process the lookup that no other name holds up. Those to sites, proxies, NATS and PostgreSQL are made by
 * libraries, which take `dns.lookup`: there two names without an answer would make all others wait, also that of the lease's service.
 * @returns a function that ends this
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
