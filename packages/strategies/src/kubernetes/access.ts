import { isIP } from "node:net";
import { join } from "node:path";
import { isIsthmusError } from "@isthmus/wire";
import { optionInvalid, strategiesError } from "../errors.ts";
import type { Remedies } from "../http/advice.ts";
import { type HttpRequest, httpJson, httpLines } from "../http/http-client.ts";
import { readTextFile } from "../text-file.ts";
import { asLabel } from "./lookup.ts";

/** How {@link kubernetesApi} reaches the API. The defaults work inside any Kubernetes container. */
export interface KubernetesApiOptions {
  /** The API server, as a host, `host:port` or URL. */
  readonly url?: string | undefined;
  /** A token to use instead of the service account's. */
  readonly token?: string | undefined;
  /** A file with the token, read for every request. */
  readonly tokenFile?: string | undefined;
  /** The CA certificates to trust, in PEM format. */
  readonly ca?: string | Buffer | undefined;
  /** @default the namespace of our own pod */
  readonly namespace?: string | undefined;
  /** The folder of the service account. @default "/var/run/secrets/kubernetes.io/serviceaccount" */
  readonly serviceAccountPath?: string | undefined;
  /** The timeout for a whole response, in milliseconds. @default 15000 */
  readonly timeoutMs?: number | undefined;
  /** How soon the caller may abort a request, if that is sooner than `timeoutMs`. @internal */
  readonly abortsAfterMs?: number | undefined;
  /** The advice in errors, for a caller that is not a strategy. @internal */
  readonly remedies?: Remedies | undefined;
}

export interface AccessOptions extends Omit<KubernetesApiOptions, "url"> {
  readonly url: URL;
  readonly serviceAccountPath: string;
  /** A CA file to use instead of the service account's `ca.crt`. */
  readonly caFile?: string | undefined;
  /** The files with the client certificate and its key. */
  readonly certFile?: string | undefined;
  readonly keyFile?: string | undefined;
  readonly insecureSkipTlsVerify: boolean;
  readonly timeoutMs: number;
}

/** The query parameters of a request. */
export type Query = Readonly<Record<string, string>>;

/** The method and body of a request that creates or replaces an object. */
export interface Writing {
  readonly method: "POST" | "PUT";
  /** The request body, which is sent as JSON. */
  readonly body: unknown;
}

/** The service account folder that Kubernetes mounts into every container. */
export const SERVICE_ACCOUNT_PATH = "/var/run/secrets/kubernetes.io/serviceaccount";

/**
 * The size limit for one list response. A page of 500 pods is about 5 MB, but a list from the API server's
 * cache is not paged and can be much larger.
 */
const MAX_LIST_BYTES = 64 * 1024 * 1024;
/** The size limit for one watch event. etcd stores objects of up to 1.5 MB, and they are larger as JSON. */
const MAX_EVENT_BYTES = 4 * 1024 * 1024;

/**
 * Sends authenticated requests to a Kubernetes API. The credential files are read for every request, because
 * Kubernetes rotates them.
 */
export class ApiAccess {
  readonly #options: AccessOptions;

  constructor(options: AccessOptions) {
    this.#options = options;
  }

  /**
   * Returns the configured namespace, or else our own pod's namespace.
   * @throws IsthmusError `DISCOVERY_FAILED`
   */
  async namespace(): Promise<string> {
    const { namespace, serviceAccountPath } = this.#options;
    if (namespace !== undefined) return namespace;
    const file = join(serviceAccountPath, "namespace");
    const own = asLabel((await readTextFile(file))?.trim());
    if (own !== undefined) return own;
    throw failed(`${file} is missing or does not contain a valid namespace. Set the namespace option.`, {
      file,
    });
  }

  /**
   * Fetches the JSON at a path. If `writing` is given, the request creates or replaces the object and returns
   * the new version.
   * @throws IsthmusError the same errors as `httpJson`, and `DISCOVERY_FAILED` for missing or unreadable
   * files
   */
  json(path: string, query: Query, signal: AbortSignal, writing?: Writing): Promise<unknown> {
    const { timeoutMs, abortsAfterMs, remedies } = this.#options;
    return this.#authorized(path, query, (request) => {
      const options = { ...request, timeoutMs, abortsAfterMs, remedies, maxBytes: MAX_LIST_BYTES, signal };
      if (writing === undefined) return httpJson(options);
      const headers = { ...request.headers, "content-type": "application/json" };
      return httpJson({ ...options, headers, method: writing.method, body: JSON.stringify(writing.body) });
    });
  }

  /**
   * Streams the response at a path, and calls `onLine` for each line.
   * @param options.silenceMs the idle timeout, in milliseconds
   * @throws IsthmusError the same errors as `httpLines` and {@link ApiAccess.json}. Errors from `onLine` are
   * passed on.
   */
  lines(
    path: string,
    query: Query,
    options: { readonly signal: AbortSignal; readonly silenceMs: number },
    onLine: (line: string) => void,
  ): Promise<void> {
    const { signal, silenceMs: timeoutMs } = options;
    return this.#authorized(path, query, (request) =>
      httpLines({ ...request, timeoutMs, maxBytes: MAX_EVENT_BYTES, signal }, onLine),
    );
  }

  /** Sends a request, and retries once after a 401 because Kubernetes may have just rotated the token. */
  async #authorized<T>(path: string, query: Query, send: (request: HttpRequest) => Promise<T>): Promise<T> {
    try {
      return await send(await this.#request(path, query));
    } catch (error) {
      if (statusOf(error) !== 401) throw error;
      return send(await this.#request(path, query));
    }
  }

  async #request(path: string, query: Query): Promise<HttpRequest> {
    const { url: base, serviceAccountPath, caFile, certFile, keyFile, insecureSkipTlsVerify } = this.#options;
    const url = new URL(path, base);
    for (const [name, value] of Object.entries(query)) url.searchParams.set(name, value);
    // Never send the token over plain HTTP. Plain HTTP is only useful with `kubectl proxy`, which adds its
    // own credentials.
    if (url.protocol === "http:") return { url };
    const [token, ca, cert, key] = await Promise.all([
      this.#token(),
      this.#options.ca ??
        (caFile === undefined
          ? readTextFile(join(serviceAccountPath, "ca.crt"))
          : required(caFile, "ca_file")),
      certFile === undefined ? undefined : required(certFile, "cert_file"),
      keyFile === undefined ? undefined : required(keyFile, "key_file"),
    ]);
    return {
      url,
      ca,
      cert,
      key,
      rejectUnauthorized: !insecureSkipTlsVerify,
      headers: token === undefined ? {} : { authorization: `Bearer ${token}` },
      // Remove a trailing dot, because the names in certificates have none.
      servername: url.hostname.endsWith(".") ? url.hostname.slice(0, -1) : undefined,
    };
  }

  /** Returns the bearer token. The token is optional if a client certificate is configured. */
  async #token(): Promise<string | undefined> {
    const { token: given, tokenFile, certFile, serviceAccountPath } = this.#options;
    if (given !== undefined) return given;
    const file = tokenFile ?? join(serviceAccountPath, "token");
    const token = (await readTextFile(file))?.trim();
    if (token || (certFile !== undefined && tokenFile === undefined)) return token || undefined;
    // Only the strategy can log in with a certificate.
    const keys = this.#options.remedies === undefined ? "token_file or cert_file" : "token_file";
    const todo = `In a pod, set automountServiceAccountToken. Elsewhere, set ${keys}.`;
    throw failed(`There is no token in ${file}. ${todo}`, { file });
  }
}

/** Returns the HTTP status that caused an error, if there is one. */
export function statusOf(error: unknown): number | undefined {
  const status = isIsthmusError(error) ? error.context["status"] : undefined;
  return typeof status === "number" ? status : undefined;
}

async function required(file: string, option: string): Promise<string> {
  const content = await readTextFile(file);
  if (content === undefined) throw failed(`${file} does not exist. Correct ${option}.`, { file });
  return content;
}

function failed(message: string, context: Readonly<Record<string, unknown>>): Error {
  return strategiesError("DISCOVERY_FAILED", message, { context });
}

export interface ApiPlace {
  /** The API server as a host, `host:port` or URL. If undefined, our own cluster's API server is used. */
  readonly master: string | undefined;
  /** The domain of the cluster, appended to incomplete host names. */
  readonly domain: string;
}

const SERVICE = "kubernetes.default.svc";

/**
 * The API's URL, without a path. The cluster domain is appended to a host name unless the name already ends
 * with that domain or with a dot. Without `master`, the URL comes from `KUBERNETES_SERVICE_HOST` and
 * `KUBERNETES_SERVICE_PORT`. If those variables are not set, the `kubernetes` service is used.
 * @throws IsthmusError `STRATEGY_OPTIONS_INVALID`
 */
export function apiUrl({ master, domain }: ApiPlace, env: Readonly<Record<string, string | undefined>>): URL {
  if (master === undefined) {
    const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = env;
    return host
      ? parse(`https://${bracketed(host)}:${port || "443"}`)
      : parse(`https://${complete(SERVICE, domain)}`);
  }
  if (/^https?:\/\//.test(master)) return parse(master);
  if (isIP(master) === 6) return parse(`https://${bracketed(master)}`);
  const [, host = "", port = ""] = /^(\[.*\]|[^:]*)(:\d+)?$/.exec(master) ?? [];
  return parse(`https://${complete(host, domain)}${port}`, master);
}

function complete(host: string, domain: string): string {
  const isComplete = host.endsWith(domain) || host.endsWith(".") || host.endsWith("]") || isIP(host) !== 0;
  return isComplete || host === "" ? host : `${host}.${domain}`;
}

function bracketed(host: string): string {
  return isIP(host) === 6 ? `[${host}]` : host;
}

function parse(text: string, given = text): URL {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url !== undefined && url.pathname === "/" && url.username === "" && url.search === "") return url;
  // Do not show a value with an "@", because it can contain a password.
  const shown = given.includes("@") ? "" : ` ${JSON.stringify(given.slice(0, 300))}`;
  const message = `master${shown} is not the address of a Kubernetes API. Write host, host:port or https://host:port.`;
  throw optionInvalid("kubernetes", "master", message);
}

/**
 * A client for a Kubernetes API. An `http:` URL is meant for use with `kubectl proxy`, so the client sends no
 * token to such a URL.
 * @throws IsthmusError `STRATEGY_OPTIONS_INVALID`
 */
export function kubernetesApi(options: KubernetesApiOptions = {}): ApiAccess {
  const { url: master, serviceAccountPath = SERVICE_ACCOUNT_PATH, timeoutMs = 15_000 } = options;
  const domain = process.env["CLUSTER_DOMAIN"] || "cluster.local";
  return new ApiAccess({
    ...options,
    serviceAccountPath,
    timeoutMs,
    insecureSkipTlsVerify: false,
    url: apiUrl({ master, domain }, process.env),
  });
}
