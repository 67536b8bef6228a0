import { strategiesError } from "../errors.ts";
import { readTextFileSync } from "../text-file.ts";

/**
 * Where a PostgreSQL server is, and how to log in. Missing values come from `PGHOST` and similar variables.
 */
export interface DatabaseOptions {
  /**
   * A URL such as `postgres://user:password@host:port/database`, or any other connection string that `pg`
   * accepts.
   */
  readonly url?: string | undefined;
  readonly host?: string | undefined;
  readonly port?: number | undefined;
  readonly user?: string | undefined;
  readonly password?: string | undefined;
  readonly database?: string | undefined;
  /** `true` to use TLS, or an object with Node.js TLS options. */
  readonly ssl?: boolean | object | undefined;
}

type Part = "host" | "port" | "user" | "password" | "database";

/**
 * Builds the configuration for the npm package `pg`. If `pg` is given a URL, it ignores the other settings,
 * even for parts that the URL omits. This function therefore copies those settings into the URL.
 * @param ignored called for each setting that conflicts with the URL, which then wins. Without this function,
 * the setting wins.
 * @throws IsthmusError `STRATEGY_OPTIONS_INVALID`
 */
export function databaseConfig(options: DatabaseOptions, ignored?: (part: Part) => void): object {
  const { url, ssl, ...others } = options;
  const given = Object.entries(others).filter(([, value]) => value !== undefined) as [
    Part,
    string | number,
  ][];
  // Omit `ssl` if it is not set, because even an undefined value would override PGSSLMODE.
  const tls = ssl === undefined ? {} : { ssl };
  if (url === undefined) return { ...Object.fromEntries(given), ...tls };
  const text = url.replace(/^ecto:/, "postgresql:");
  // A connection string of the form "/socket/folder database" cannot hold any other settings.
  if (text.startsWith("/")) return { ...Object.fromEntries(given), connectionString: text, ...tls };
  const address = parseAddress(text);
  for (const [part, value] of given) {
    const found = partOf(address, part);
    if (found === String(value)) continue;
    if (found !== "" && ignored !== undefined) ignored(part);
    else if (part === "database") address.pathname = `/${encodeURIComponent(value)}`;
    else address.searchParams.set(part, String(value));
  }
  if (ssl === undefined) return { connectionString: address.href };
  const read = tlsOf(address, ssl);
  for (const name of TLS_PARAMETERS) address.searchParams.delete(name);
  return { connectionString: address.href, ssl: read };
}

function parseAddress(text: string): URL {
  const invalid = (): Error =>
    optionError(
      "The postgres url is not a valid database URL. Write it as postgres://user@host:5432/database.",
    );
  if (!/^(postgres(ql)?|socket):/.test(text)) throw invalid();
  if (URL.canParse(text)) return new URL(text);
  // `URL` rejects a user without a host, as in "postgres://user@/database?host=/run/postgresql", so add a
  // placeholder host.
  const withHost = text.replace("@/", "@_/");
  if (withHost === text || !URL.canParse(withHost)) throw invalid();
  const address = new URL(withHost);
  const { username, password } = address;
  address.username = address.password = "";
  address.hostname = "";
  for (const [name, value] of Object.entries({ user: username, password }))
    if (value !== "") address.searchParams.set(name, decoded(value));
  return address;
}

/** Reads one part of a URL, or returns "" if the URL does not have it. */
function partOf(address: URL, part: Part): string {
  const { hostname, port, username, password, pathname } = address;
  const isSocket = address.protocol === "socket:";
  const parts = {
    host: isSocket ? pathname : hostname.replace(/^\[|\]$/g, ""),
    port,
    user: username,
    password,
    database: isSocket ? (address.searchParams.get("db") ?? "") : pathname.slice(1),
  };
  return address.searchParams.get(part) || decoded(parts[part]);
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

const TLS_FILES = { cert: "sslcert", key: "sslkey", ca: "sslrootcert" };
const TLS_PARAMETERS = ["ssl", "sslmode", "uselibpqcompat", ...Object.values(TLS_FILES)];

/** Combines the TLS options in the URL with the `ssl` option. */
function tlsOf({ searchParams }: URL, given: boolean | object): boolean | object {
  const mode = searchParams.get("sslmode");
  const isOff = mode === "disable" || /^(0|false)$/.test(searchParams.get("ssl") ?? "");
  const isOn = !isOff && TLS_PARAMETERS.some((name) => searchParams.has(name));
  if (given === false ? isOn : isOff)
    throw optionError(
      `The postgres url turns encryption ${isOn ? "on" : "off"}, but the other options turn it ${isOn ? "off" : "on"}. Remove one of the conflicting settings.`,
    );
  if (given === false) return false;
  const files = Object.entries(TLS_FILES).flatMap(([option, name]) => {
    const path = searchParams.get(name);
    return path === null ? [] : [[option, readPem(name, path)]];
  });
  const tls = { ...Object.fromEntries(files), ...(given === true ? {} : given) };
  if (mode === "no-verify") return { rejectUnauthorized: false, ...tls };
  // As in libpq, only `sslmode=verify-full` checks the host name. In the other modes, the certificate is
  // verified only if a CA is given.
  if (searchParams.get("uselibpqcompat") !== "true" || mode === null || mode === "verify-full") return tls;
  return "ca" in tls
    ? { checkServerIdentity: () => undefined, ...tls }
    : { rejectUnauthorized: false, ...tls };
}

function readPem(name: string, path: string): string {
  try {
    return readTextFileSync(path);
  } catch (cause) {
    throw optionError(
      `The file ${path} (${name} in the postgres url) cannot be read: ${(cause as Error).message}.`,
      cause,
    );
  }
}

function optionError(message: string, cause?: unknown): Error {
  return strategiesError("STRATEGY_OPTIONS_INVALID", message, {
    cause,
    context: { strategy: "postgres", option: "url" },
  });
}
