// Reads the system's configuration for host name lookups: hosts(5), resolv.conf(5) and nsswitch.conf(5). The
// files are read for each lookup, because container runtimes and DHCP clients rewrite them while we run.
import { readFileSync } from "node:fs";
import { isIP } from "node:net";
import { hostname } from "node:os";
import { isDomainName, readSearchList, searchNames } from "./domain-name.ts";

/** The paths of the configuration files. */
export interface HostFiles {
  readonly hostsFile: string;
  readonly resolvConf: string;
  /**
   * The path of nsswitch.conf, which lists where the system looks up host names. Without this path, we assume
   * that the system has more sources than the hosts file and DNS.
   */
  readonly nsswitchConf?: string;
}

export const MACHINE_FILES: HostFiles = {
  hostsFile: "/etc/hosts",
  resolvConf: "/etc/resolv.conf",
  nsswitchConf: "/etc/nsswitch.conf",
};

/** The steps that the system resolver would take to look up one host. */
export interface LookupPlan {
  /** The absolute names to look up in DNS, in order. */
  readonly names: readonly string[];
  /** Whether DNS takes precedence over the hosts file. */
  readonly isDnsFirst: boolean;
  /** Whether `options no-aaaa` is set. */
  readonly isIpv4Only: boolean;
  /** Whether the system may find the host somewhere other than the hosts file and DNS. */
  readonly hasOtherSources: boolean;
}

/** Works out how to look up `host`, from the configuration files, `LOCALDOMAIN` and `RES_OPTIONS`. */
export function lookupPlan(host: string, files: HostFiles, env: NodeJS.ProcessEnv = process.env): LookupPlan {
  // Later lines override earlier lines, so put the default first and the environment variables last.
  const conf = [
    `search ${ownDomain()}`,
    read(files.resolvConf),
    env["LOCALDOMAIN"] === undefined ? "" : `search ${env["LOCALDOMAIN"]}`,
    `options ${env["RES_OPTIONS"] ?? ""}`,
  ].join("\n");
  const sources = hostSources(files);
  // Leave unusual forms, such as the address 127.1 or non-ASCII names, to the system resolver.
  const isOrdinary = isDomainName(host) && !/^[\d.]+$/.test(host);
  const usesDns = sources.some((source) => source !== "files" && source !== "myhostname");
  const isOther = (source: string): boolean =>
    /^mdns[46]?_minimal$/.test(source) ? /\.local\.?$/i.test(host) : !/^(files|dns|myhostname)$/.test(source);
  return {
    names: isOrdinary && usesDns ? searchNames(host, readSearchList(conf)) : [],
    isDnsFirst: sources.includes("dns") && sources.indexOf("dns") < sources.indexOf("files"),
    isIpv4Only: /^\s*options\s[^#;\n]*\bno-aaaa\b/m.test(conf),
    hasOtherSources: !isOrdinary || sources.some(isOther),
  };
}

function hostSources({ nsswitchConf }: HostFiles): string[] {
  if (nsswitchConf === undefined) return ["files", "dns", "unknown"];
  const [, listed = "files dns"] = /^\s*hosts:([^#\n]*)/m.exec(read(nsswitchConf)) ?? [];
  return listed.replace(/\[.*?\]/g, " ").match(/\S+/g) ?? [];
}

/** The addresses of `host` in the hosts file. */
export function hostsEntries(host: string, files: HostFiles): string[] {
  return hostsLines(host, files).map(([address]) => address!);
}

/**
 * Returns the host that a BEAM on this machine would append to `--name foo` (see OTP's `inet_config`). The
 * domain comes from `domain` in resolv.conf, from the host name, or from the host's canonical name.
 * @returns undefined if the configuration files have no domain for this machine
 */
export function ownLongHost(files: HostFiles = MACHINE_FILES): string | undefined {
  const short = hostname().split(".")[0]!;
  const domain = [...read(files.resolvConf).matchAll(/^domain\s+(\S+)/gm)].at(-1)?.[1] ?? ownDomain();
  if (domain !== "") return `${short}.${domain}`;
  const canonical = hostsLines(short, files)[0]?.[1];
  return canonical?.includes(".") ? canonical : undefined;
}

function ownDomain(): string {
  return hostname().split(".").slice(1).join(".");
}

/**
 * Returns the lines of the hosts file that list `host`. Each line is split into an address followed by host
 * names.
 */
function hostsLines(host: string, { hostsFile }: HostFiles): string[][] {
  const wanted = host.toLowerCase();
  return read(hostsFile)
    .split("\n")
    .map((line) => line.replace(/#.*/, "").trim().toLowerCase().split(/\s+/))
    .filter((fields) => fields.includes(wanted, 1) && isIP(fields[0]!) > 0);
}

function read(file: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch {
    return "";
  }
}
