import { Resolver } from "node:dns";
import { isDomainName, readSearchList, searchNames } from "@isthmus/epmd-client/internal";
import type { IsthmusError } from "@isthmus/wire";
import { withAnySignal } from "@isthmus/wire/internal";
import type { Answer } from "dns-packet";
import { strategiesError } from "../errors.ts";
import { canonicalAddress } from "../node-names.ts";
import { readTextFile } from "../text-file.ts";
import { askServer, type Reply } from "./ask-server.ts";
import { parseServerAddress } from "./server-address.ts";

/** The record types that strategies use. */
export type DnsRecordType = "A" | "AAAA" | "SRV";

/** The result of a DNS lookup. */
export interface DnsAnswer {
  /**
   * `nodata` means that the name exists but has no records of this type. `nxdomain` means that the name does
   * not exist.
   */
  readonly outcome: "found" | "nodata" | "nxdomain";
  /**
   * IP addresses in Erlang's notation, or the targets of SRV records. The list is empty unless the outcome is
   * `found`.
   */
  readonly hosts: readonly string[];
  /** Whether the answer is known to be missing some records. */
  readonly partial?: boolean;
}

/** A name to look up. */
export interface DnsQuery {
  /** A trailing dot makes the name absolute, regardless of `search`. */
  readonly name: string;
  readonly type: DnsRecordType;
  /** Whether to use the search list, as `inet_res:getbyname` does and `inet_res:lookup` does not. */
  readonly search: boolean;
  /**
   * The name of a Kubernetes service's port. If it is set, SRV records are looked up at `_PORT._tcp.NAME`
   * first, and then at `NAME`, where CoreDNS also serves SRV records.
   */
  readonly port?: string | undefined;
  readonly signal: AbortSignal;
}

/** Looks up DNS records. */
export interface DnsResolver {
  /**
   * @throws IsthmusError `DISCOVERY_FAILED` if no server gives a usable answer. `context.reason` is then the
   * response code, `TIMEOUT` or a system error code. If the signal is aborted, its reason is thrown instead.
   */
  resolve(query: DnsQuery): Promise<DnsAnswer>;
}

export interface ResolverOptions {
  /** The name servers to ask, in order. @default the servers in `resolv.conf` */
  readonly servers?: readonly string[] | undefined;
  /** How long to wait for each server's answer, in milliseconds. @default 2000 */
  readonly timeoutMs?: number | undefined;
  /** How many times to try the servers if none of them answers. @default 3 */
  readonly attempts?: number | undefined;
  /** The file with the search list. @default "/etc/resolv.conf" */
  readonly resolvConf?: string | undefined;
}

/** Creates a resolver that supports the search list and does not cache. */
export function dnsResolver(options: ResolverOptions = {}): DnsResolver {
  return {
    async resolve(query) {
      const text = query.search ? await readTextFile(options.resolvConf ?? "/etc/resolv.conf") : undefined;
      const found = searchNames(query.name, readSearchList(text ?? ""));
      const names = found.flatMap((name) => (query.port ? [`_${query.port}._tcp.${name}`, name] : [name]));
      return firstFound(names, (name) => resolveName({ ...query, name }, options));
    },
  };
}

/**
 * Tries each name in order, and returns the first answer that has records. If no name has records and a
 * lookup failed, the error is thrown, because the failed lookup might have found records. Otherwise the
 * outcome is `nodata` if any name exists, and `nxdomain` if no name exists.
 */
async function firstFound(
  names: readonly string[],
  resolve: (name: string) => Promise<DnsAnswer>,
): Promise<DnsAnswer> {
  const failures: unknown[] = [];
  const negative: DnsAnswer[] = [];
  for (const name of names) {
    try {
      const answer = await resolve(name);
      if (answer.outcome === "found") return answer;
      negative.push(answer);
    } catch (error) {
      failures.push(error);
    }
  }
  if (failures.length > 0) throw failures[0];
  return negative.find(({ outcome }) => outcome === "nodata") ?? negative[0]!;
}

/** Looks up one absolute name. It asks each server in turn, and starts over if no server has answered. */
async function resolveName(query: DnsQuery, options: ResolverOptions): Promise<DnsAnswer> {
  const { name, type, signal } = query;
  // Create a Resolver for each lookup, because only a new Resolver reads the current `resolv.conf`.
  const { servers = new Resolver().getServers(), timeoutMs = 2000, attempts = 3 } = options;
  let failure = dnsFailure(query, "UNREACHABLE", "no name server is configured");
  for (let attempt = 0; attempt < attempts; attempt++) {
    for (const server of servers) {
      signal.throwIfAborted();
      const late = AbortSignal.timeout(timeoutMs);
      try {
        const reply = await withAnySignal([signal, late], (limit) =>
          askServer(parseServerAddress(server)!, { name, type }, limit, timeoutMs / 4),
        );
        const { answers = [], flag_tc: isTruncated } = reply;
        const rcode = isReferral(reply) ? "REFERRAL" : reply.rcode;
        if (rcode === "NXDOMAIN") return { outcome: "nxdomain", hosts: [] };
        const hosts = [...new Set(answers.flatMap((answer) => hostOf(answer, type)))];
        if (rcode === "NOERROR")
          return {
            outcome: hosts.length > 0 ? "found" : "nodata",
            hosts,
            ...(isTruncated && { partial: true }),
          };
        failure = dnsFailure(query, rcode, `${server} answered ${rcode}`);
      } catch (cause) {
        signal.throwIfAborted();
        const { code = "INVALID", message } = cause as NodeJS.ErrnoException;
        failure = late.aborted
          ? dnsFailure(query, "TIMEOUT", `${server} did not answer within ${timeoutMs} ms`)
          : dnsFailure(query, code, `${server} failed (${message})`, cause);
      }
    }
  }
  throw failure;
}

/**
 * Whether a reply only refers us to other name servers. A server without recursion sends such referrals,
 * which look like empty answers (RFC 2308, section 2.2).
 */
function isReferral({ rcode, flag_aa, flag_ra, answers = [], authorities = [] }: Reply): boolean {
  const isEmpty = rcode === "NOERROR" && answers.length === 0 && !flag_aa && !flag_ra;
  return isEmpty && authorities.length > 0 && authorities.every(({ type }) => type !== "SOA");
}

function hostOf(answer: Answer, type: DnsRecordType): string[] {
  if (answer.type !== type) return [];
  if (answer.type === "A" || answer.type === "AAAA") return [canonicalAddress(answer.data)];
  // The target "." means that the service is not available (RFC 2782).
  return answer.type === "SRV" && isDomainName(answer.data.target) ? [answer.data.target] : [];
}

/** Creates the error for a name that could not be looked up. */
export function dnsFailure(
  { name, type }: Pick<DnsQuery, "name" | "type">,
  reason: string,
  what: string,
  cause?: unknown,
): IsthmusError {
  const message = `The ${type} records of ${name} cannot be looked up: ${what}. Check the name servers.`;
  return strategiesError("DISCOVERY_FAILED", message, { cause, context: { name, type, reason } });
}
