import type { IncomingHttpHeaders } from "node:http";
import { strategiesError } from "../errors.ts";
import type { Remedies } from "../http/advice.ts";
import { httpRequest, urlAt } from "../http/http-client.ts";
import { readTls } from "../http/tls-files.ts";
import { asObject, asText, type JsonObject } from "../json.ts";
import type { ClientFiles } from "./variable-files.ts";

/** A Consul agent or server, and the credentials for it. */
export interface ConsulAccess {
  /** The agent's URL. A query string in this URL is sent with every request. */
  readonly baseUrl: string;
  readonly token?: string | undefined;
  /** The CA certificates to trust instead of the system's, in PEM format. */
  readonly ca?: string | Buffer | undefined;
  /** The path of a client certificate in PEM format. The file is read for each HTTPS request. */
  readonly certFile?: string | undefined;
  /** The path of that certificate's private key. */
  readonly keyFile?: string | undefined;
  /**
   * Returns the client certificate and key for each HTTPS request. It overrides `certFile` and `keyFile`.
   * @internal
   */
  readonly clientFiles?: () => ClientFiles;
  /** The host name that the Consul agent's certificate must have. @default the URL's host */
  readonly servername?: string | undefined;
  readonly rejectUnauthorized?: boolean;
  /** The advice in errors, for a caller that is not a strategy. @internal */
  readonly remedies?: Remedies;
}

/** A request to Consul's HTTP API. `path` is the part after `/v1`. */
export interface ConsulRequest {
  readonly path: string;
  readonly method?: "GET" | "PUT";
  readonly query?: Readonly<Record<string, string | undefined>>;
  /** The request body, which is sent as JSON. */
  readonly body?: unknown;
  /** Statuses other than 2xx that should not be treated as errors. */
  readonly accept?: readonly number[];
  /** The request timeout, in milliseconds. @default 10000 */
  readonly timeoutMs?: number;
  /** How soon the caller may abort a request, if that is sooner than `timeoutMs`. @internal */
  readonly abortsAfterMs?: number | undefined;
  readonly signal?: AbortSignal;
}

/** A response from Consul's HTTP API. */
export interface ConsulAnswer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  /** The parsed JSON body, or undefined if there is none. */
  readonly value: unknown;
}

/**
 * Sends a request to Consul.
 * @throws IsthmusError `HTTP_FAILED`, `HTTP_STATUS`, `HTTP_BODY_INVALID`, `DISCOVERY_FAILED`
 */
export async function askConsul(access: ConsulAccess, request: ConsulRequest): Promise<ConsulAnswer> {
  const { baseUrl, token, ca, certFile, keyFile, servername, rejectUnauthorized = true, remedies } = access;
  const { path, method = "GET", query = {}, body, accept = [], timeoutMs = 10_000, signal } = request;
  const url = urlAt(baseUrl, `/v1${path}`, query);
  const client = url.protocol === "https:" ? (access.clientFiles?.() ?? { certFile, keyFile }) : {};
  const { cert, key } = await readTls(client);
  const answer = await httpRequest({
    url,
    method,
    timeoutMs,
    abortsAfterMs: request.abortsAfterMs,
    remedies,
    rejectUnauthorized,
    servername,
    ca,
    cert,
    key,
    signal,
    headers: { accept: "application/json", ...(token === undefined ? {} : { "x-consul-token": token }) },
    body: body === undefined ? undefined : JSON.stringify(body),
  });
  const { status, headers, body: text } = answer;
  const retryAfter = headers["retry-after"];
  if ((status < 200 || status > 299) && !accept.includes(status))
    throw refused(status, path, text, retryAfter);
  // Consul responds to many writes with an empty body.
  const empty = method === "PUT" && (text === "" || status > 299);
  return { status, headers, value: empty ? undefined : json(status, path, text, retryAfter) };
}

function json(status: number, path: string, text: string, retryAfter?: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    // Errors such as "unknown service" come as plain text.
    if (status === 404) return undefined;
    if (status > 299) throw refused(status, path, text, retryAfter);
    throw strategiesError(
      "HTTP_BODY_INVALID",
      `Consul's answer to /v1${path} is not JSON. Check that the URL points to Consul.`,
      { cause, context: { path } },
    );
  }
}

function refused(answered: number, path: string, text: string, retryAfter?: string): Error {
  // Consul returns 409 both for a conflicting transaction and for a missing permission. Report a missing
  // permission as 403.
  const status = answered === 409 && text.includes("Permission denied") ? 403 : answered;
  const todo = status === 401 || status === 403 ? "Check the token and its policies." : "Check Consul's log.";
  return strategiesError("HTTP_STATUS", `Consul answered /v1${path} with status ${status}. ${todo}`, {
    context: { path, status, body: text.slice(0, 500), ...(retryAfter && { retryAfter }) },
  });
}

/** An instance of a service. */
export interface ConsulInstance {
  /** The service's address. Undefined if the service uses its Consul node's address. */
  readonly address: string | undefined;
  readonly port?: unknown;
  /** The Consul node's address, if the response includes it. */
  readonly nodeAddress?: string | undefined;
  /** The Consul node's name, if the response includes it. */
  readonly nodeName?: string | undefined;
}

/** Reads `GET /v1/health/service/:name`. */
export function healthInstances(answer: unknown): ConsulInstance[] {
  return list(answer, "/v1/health/service").map((entry) => {
    const node = asObject(entry["Node"]);
    const { Address, Port: port } = asObject(entry["Service"]);
    return {
      address: asText(Address),
      port,
      nodeAddress: asText(node["Address"]),
      nodeName: asText(node["Node"]),
    };
  });
}

/** Reads `GET /v1/catalog/service/:name`. */
export function catalogInstances(answer: unknown): ConsulInstance[] {
  return list(answer, "/v1/catalog/service").map((entry) => ({
    address: asText(entry["ServiceAddress"]),
    port: entry["ServicePort"],
    nodeAddress: asText(entry["Address"]),
    nodeName: asText(entry["Node"]),
  }));
}

/**
 * Parses the response to `GET /v1/agent/health/service/name/:name` (a list) or `.../id/:id` (a single entry).
 * @param passing whether to drop instances with a failing check, since this endpoint has no such filter
 * @param matching the response to `GET /v1/agent/services`. Instances that are missing from that response are
 * dropped.
 */
export function agentInstances(answer: unknown, passing: boolean, matching?: unknown): ConsulInstance[] {
  const single = "Service" in asObject(answer);
  return list(single ? [answer] : answer, "/v1/agent/health/service")
    .filter((entry) => !passing || entry["AggregatedStatus"] === "passing")
    .filter(
      (entry) => matching === undefined || String(asObject(entry["Service"])["ID"]) in asObject(matching),
    )
    .map((entry) => asObject(entry["Service"]))
    .map(({ Address, Port }) => ({ address: asText(Address), port: Port }));
}

/** Reads the agent's own address from `GET /v1/agent/self`. */
export function agentAddress(answer: unknown): string | undefined {
  return asText(asObject(asObject(answer)["Member"])["Addr"]);
}

/** Reads `GET /v1/catalog/datacenters`. */
export function datacenterNames(answer: unknown): string[] {
  const names = Array.isArray(answer) ? answer.map(asText) : [];
  if (names.length > 0 && !names.includes(undefined)) return names as string[];
  throw unexpected("/v1/catalog/datacenters");
}

function list(answer: unknown, path: string): JsonObject[] {
  // Go encodes an empty list as null.
  if (answer === null) return [];
  if (Array.isArray(answer)) return answer.map(asObject);
  throw unexpected(path);
}

function unexpected(path: string): Error {
  const message = `The answer to ${path} is not in the format that Consul uses. Check that base_url points to Consul.`;
  return strategiesError("HTTP_BODY_INVALID", message, { context: { path } });
}
