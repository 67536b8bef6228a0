import { type LookupAddress, promises } from "node:dns";
import { readFileSync } from "node:fs";
import { isIP, type LookupFunction } from "node:net";
import { networkInterfaces } from "node:os";
import { readSearchList, searchNames } from "./domain-name.ts";
import { epmdError } from "./errors.ts";

/** Milliseconds for an answer of one name server, and how often it is asked. */
const PATIENCE = { timeout: 500, tries: 2 };
/** The same for name servers that were silent, and may be slow. */
const LONG_PATIENCE = { timeout: 5000, tries: 4 };
/** Time limit of a lookup for its caller: below the limits of requests, so that the error names the cause. */
const LIMIT_MS = 4000;

/** How long an answer of the system is kept that may have come too late for its callers. */
const KEEP_MS = 10_000;

type Addresses = readonly LookupAddress[];

/** What a lookup reads and asks. */
export interface HostSources {
  readonly hostsFile: string;
  readonly resolvConf: string;
  /** Lists where the system looks for hosts. Default: it may look anywhere. */
  readonly nsswitchConf?: string;
  /** Name servers instead of those of the machine. */
  readonly servers?: readonly string[];
  /** The system's own lookup, `getaddrinfo`. */
  readonly system: (host: string) => Promise<Addresses>;
}

/** Elsewhere the system has name servers that are in no file, such as those of a VPN. */
const isReadable = process.platform === "linux";
const MACHINE: HostSources = {
  hostsFile: "/etc/hosts",
  resolvConf: "/etc/resolv.conf",
  nsswitchConf: "/etc/nsswitch.conf",
  system: (host) => promises.lookup(host, { all: true }),
};

/**
 * Makes a function for the option `lookup` of `net.connect` and `http.request`. Their default, `dns.lookup`, takes a thread for each
 * call, and Node.js has two for this: two names without an answer hold up all others, even those in the hosts file.
 *
 * Here each name has one lookup, for all who ask. It reads the hosts file and asks the name servers as the system does, but without a
 * thread. What these do not have, the system may know from elsewhere (mDNS, LDAP): it is asked, too. While the name servers are silent
 * it is asked for one name at a time, and only if it has such sources: a process cannot end while the system looks.
 */
export function hostLookup(sources: HostSources = MACHINE): LookupFunction {
  const ask = oneForEach((host) => askHere(host, sources));
  const askSystem = oneForEach(sources.system);
  let previous: Promise<unknown> = Promise.resolve();
  const late = new Map<string, Addresses>();
  const askSystemInTurn = (host: string): Promise<Addresses> => {
    const answer = previous.then(() => askSystem(host));
    previous = answer.catch(() => undefined);
    return answer;
  };
  const askAgain = oneForEach(async (host) => {
    const found = await (knowsMore(sources) ? askSystemInTurn(host) : askHere(host, sources, LONG_PATIENCE));
    if (found === "silence" || found.length === 0) throw notFound(host, "4 or 6");
    late.set(host, found);
    setTimeout(() => late.delete(host), KEEP_MS).unref();
    return found;
  });
  const find = async (host: string): Promise<Addresses> => {
    const found = late.get(host) ?? (await ask(host));
    if (found === "silence")
      return await askAgain(host).catch((cause) => Promise.reject(noAnswer(host, cause)));
    return found.length > 0 ? found : await askSystem(host);
  };
  return (host, { all, family = 0 }, callback) => {
    let timer: NodeJS.Timeout | undefined;
    const tooLate = new Promise<never>((_, reject) => {
      timer = setTimeout(() => reject(noAnswer(host)), LIMIT_MS);
    });
    const found = Promise.race([find(host), tooLate]).finally(() => clearTimeout(timer));
    found.then(
      (addresses) => {
        const wanted = addresses.filter((one) => [0, one.family, `IPv${one.family}`].includes(family));
        const [first] = wanted;
        if (first === undefined) callback(notFound(host, family), "");
        else if (all === true) callback(null, wanted);
        else callback(null, first.address, first.family);
      },
      (error) => callback(error, ""),
    );
  };
}

/** The lookup that all connections of this process share. */
export const lookupHost: LookupFunction = hostLookup();

/** Callers that ask for the same host at the same time share one answer. */
function oneForEach<T>(run: (host: string) => Promise<T>): (host: string) => Promise<T> {
  const pending = new Map<string, Promise<T>>();
  return (host) => {
    const known = pending.get(host);
    if (known !== undefined) return known;
    const answer = run(host).finally(() => pending.delete(host));
    pending.set(host, answer);
    return answer;
  };
}

/** The addresses in the hosts file, else in DNS; none when both do not have the name. */
async function askHere(
  host: string,
  sources: HostSources,
  patience = PATIENCE,
): Promise<Addresses | "silence"> {
  if (!isReadable) return [];
  const inFile = hostsEntries(read(sources.hostsFile), host);
  if (inFile.length > 0) return inFile;
  // a new resolver uses the present name servers
  const resolver = new promises.Resolver(patience);
  if (sources.servers !== undefined) resolver.setServers(sources.servers);
  for (const name of searchNames(host, readSearchList(read(sources.resolvConf)))) {
    const answers = await Promise.allSettled([resolver.resolve4(name), resolver.resolve6(name)]);
    const found = answers.flatMap((answer) => (answer.status === "fulfilled" ? answer.value : []));
    if (found.length > 0) return inOrder(found);
    if (answers.some((answer) => answer.status === "rejected" && isSilence(answer.reason))) return "silence";
  }
  return [];
}

/** Whether the system looks elsewhere than in the hosts file and in DNS. */
function knowsMore({ nsswitchConf }: HostSources): boolean {
  if (nsswitchConf === undefined) return true;
  const [, listed = ""] = /^\s*hosts:([^#\n]*)/m.exec(read(nsswitchConf)) ?? [];
  return listed.replace(/\[.*?\]|\b(files|dns)\b/g, "").trim() !== "";
}

function isSilence({ code }: NodeJS.ErrnoException): boolean {
  return code === "ETIMEOUT" || code === "ECONNREFUSED";
}

/** The addresses of `host` in the text of a hosts file. */
function hostsEntries(text: string, host: string): Addresses {
  const wanted = host.toLowerCase();
  const addresses = text.split("\n").flatMap((line) => {
    const [address = "", ...names] = line.replace(/#.*/, "").trim().toLowerCase().split(/\s+/);
    return isIP(address) > 0 && names.includes(wanted) ? [address] : [];
  });
  return inOrder(addresses);
}

/** IPv6 first if this machine has such an address: the order of the system. */
function inOrder(addresses: readonly string[]): Addresses {
  const own = Object.values(networkInterfaces()).flatMap((one) => one ?? []);
  const first = own.some((one) => one.family === "IPv6" && !one.internal && one.scopeid === 0) ? 6 : 4;
  return [...new Set(addresses)]
    .map((address) => ({ address, family: isIP(address) }))
    .sort((a, b) => Number(b.family === first) - Number(a.family === first));
}

function read(file: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch {
    return "";
  }
}

function noAnswer(host: string, cause?: unknown): Error {
  return epmdError(
    "HOST_LOOKUP_FAILED",
    `No name server has answered for the host ${host}. Check its spelling, the name servers in ${MACHINE.resolvConf} and the network, or add the host to ${MACHINE.hostsFile}.`,
    { cause, context: { host } },
  );
}

function notFound(host: string, family: unknown): Error {
  const text = `getaddrinfo ENOTFOUND ${host}: it has no address of family ${family}`;
  return Object.assign(new Error(text), { code: "ENOTFOUND", hostname: host });
}
