import { isIsthmusError } from "@isthmus/wire";
import * as v from "valibot";
import { optionInvalid, strategiesError } from "../errors.ts";
import { httpJson, isRefusal, urlAt } from "../http/http-client.ts";
import { notFrom } from "../http/pages.ts";
import { readTls, TLS_OPTIONS } from "../http/tls-files.ts";
import { asObject, asText, isObject, type JsonObject } from "../json.ts";
import type { OptionsOf } from "../options.ts";
import { about, accepted, httpUrl, list, milliseconds, text } from "../schemas.ts";

/** The members of an etcd cluster, and the credentials for them. */
export const ETCD_OPTIONS = {
  endpoints: about(
    "The URLs of the etcd members, which are tried in turn. Default: `ETCDCTL_ENDPOINTS`, or `http://127.0.0.1:2379`. If that variable is used, etcdctl's other variables supply the user and certificates too.",
    v.optional(list(httpUrl())),
    { aliases: ["etcd_nodes"] },
  ),
  username: about("An etcd user that may read and write the keys under `prefix`.", v.optional(text)),
  password: about("The password for `username`.", v.optional(text), { secret: true }),
  ...TLS_OPTIONS,
  timeout: about(
    "How long to wait for each etcd member to answer, in milliseconds.",
    v.optional(milliseconds(), 3000),
  ),
};

type Options = OptionsOf<typeof ETCD_OPTIONS>;

/**
 * Sends a request to etcd. `path` is the part after `/v3`.
 * @throws IsthmusError the same errors as `httpJson`
 */
type EtcdCall = (path: string, body: object, signal: AbortSignal) => Promise<JsonObject>;

/**
 * A client for the JSON gateway of etcd 3. It keeps using one member until that member fails.
 * @throws IsthmusError `STRATEGY_OPTIONS_INVALID`
 */
export function etcdApi(given: Options): EtcdCall {
  const options = withEnvironment(given);
  const { endpoints = ["http://127.0.0.1:2379"], username: name, password, timeout: timeoutMs } = options;
  if (endpoints.length === 0)
    throw optionInvalid(
      "etcd",
      "endpoints",
      "The etcd strategy's endpoints option is empty. List the URL of at least one etcd member.",
    );
  if ((name === undefined) !== (password === undefined))
    throw optionInvalid(
      "etcd",
      "username",
      "The etcd strategy needs username and password together. Set the missing option, or remove the other.",
    );
  let current = 0;
  let token: string | undefined;
  return async (path, body, signal) => {
    const post = async (member: string, to: string, json: object, authorization?: string) => {
      const headers = authorization === undefined ? {} : { authorization };
      const request = { url: urlAt(member, `/v3${to}`), method: "POST", body: JSON.stringify(json), headers };
      const tls = await readTls(options);
      return resultOf(asObject(await httpJson({ ...request, ...tls, timeoutMs, signal, explains: true })));
    };
    const logIn = (member: string): Promise<string | undefined> =>
      post(member, "/auth/authenticate", { name, password }).then(
        (answer) => asText(answer["token"]),
        // If authentication is off, continue without a token, as etcd's own client does. This lets you
        // configure the clients before you turn authentication on.
        (error: unknown) => (isAuthenticationOff(error) ? undefined : Promise.reject(error)),
      );
    for (let index = current, left = endpoints.length, expired = 0; ;) {
      const [member, hadToken] = [endpoints[index] as string, token !== undefined];
      try {
        if (name) token ??= await logIn(member);
        return await post(member, path, body, token);
      } catch (error) {
        token = undefined;
        // The token may have expired, so log in again and retry once. Any refusal counts, because etcd
        // releases use different HTTP statuses for an expired token.
        if (isRefusal(error) && hadToken && expired++ === 0) continue;
        if (signal.aborted || isRefusal(error) || --left === 0) throw error;
        current = index = (index + 1) % endpoints.length;
      }
    }
  };
}

/**
 * Unwraps a response. Streaming calls such as lease renewal nest their result, and report errors with
 * status 200.
 */
function resultOf(answer: JsonObject): JsonObject {
  const problem = asText(asObject(answer["error"])["message"]);
  if (problem !== undefined) {
    const message = `etcd reported an error: ${problem.slice(0, 300)}. Check the health of the etcd cluster.`;
    throw strategiesError("DISCOVERY_FAILED", message);
  }
  const result = asObject(answer["result"] ?? answer);
  if (!isObject(result["header"])) throw notFrom("etcd 3", "endpoints");
  return result;
}

function isAuthenticationOff(error: unknown): boolean {
  return isIsthmusError(error) && String(error.context["body"]).includes("authentication is not enabled");
}

/**
 * Fills in the options from etcdctl's environment variables, unless `endpoints` is set. Otherwise the
 * credentials in those variables could be sent to a different etcd cluster.
 */
export function withEnvironment(given: Options): Options {
  const variable = (name: string): string | undefined => process.env[`ETCDCTL_${name}`] || undefined;
  const members = variable("ENDPOINTS")?.split(",");
  if (given.endpoints !== undefined || members === undefined) return given;
  const { caFile = variable("CACERT"), certFile = variable("CERT"), keyFile = variable("KEY") } = given;
  const scheme = (caFile ?? certFile) === undefined ? "http" : "https";
  const urls = members.map((one) => (one.includes("://") ? one.trim() : `${scheme}://${one.trim()}`));
  const endpoints = accepted(list(httpUrl()), urls);
  if (endpoints === undefined) {
    const message = "ETCDCTL_ENDPOINTS is not a list of http or https URLs. Correct it, or set endpoints.";
    throw optionInvalid("etcd", "endpoints", message);
  }
  const [, user, ownPassword] = /^([^:]+)(?::(.*))?$/s.exec(variable("USER") ?? "") ?? [];
  const { username = user, password = username && (variable("PASSWORD") ?? ownPassword) } = given;
  return { ...given, endpoints, caFile, certFile, keyFile, username, password };
}
