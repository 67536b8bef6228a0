import * as v from "valibot";
import { httpJson, isRefusal, urlAt } from "../http/http-client.ts";
import { notFrom } from "../http/pages.ts";
import { readTls, TLS_OPTIONS } from "../http/tls-files.ts";
import { asObject, asText, isObject, type JsonObject } from "../json.ts";
import type { OptionsOf } from "../options.ts";
import { about, httpUrl, list, milliseconds, text } from "../schemas.ts";

/** The members of an etcd, and the credentials for them. */
export const ETCD_OPTIONS = {
  endpoints: about(
    "URLs of the members. When one fails, the next is asked.",
    v.optional(list(httpUrl()), ["http://127.0.0.1:2379"]),
    { aliases: ["etcd_nodes"] },
  ),
  username: about("A user who may read and write the keys.", v.optional(text)),
  password: about("The password of this user.", v.optional(text), { secret: true }),
  ...TLS_OPTIONS,
  timeout: about("Milliseconds for the answer of one member.", v.optional(milliseconds(), 3000)),
};

/** Sends a request; `path` starts after `/v3`. @throws IsthmusError as `httpJson` */
type EtcdCall = (path: string, body: object, signal: AbortSignal) => Promise<JsonObject>;

/** The JSON gateway of etcd 3. It stays with a member until that fails. */
export function etcdApi(options: OptionsOf<typeof ETCD_OPTIONS>): EtcdCall {
  const { endpoints, username: name, password, timeout: timeoutMs } = options;
  let current = 0;
  let token: string | undefined;
  return async (path, body, signal) => {
    const post = async (member: string, to: string, json: object, authorization?: string) => {
      const headers = authorization === undefined ? {} : { authorization };
      const request = { url: urlAt(member, `/v3${to}`), method: "POST", body: JSON.stringify(json), headers };
      const tls = await readTls(options);
      const answer = asObject(await httpJson({ ...request, ...tls, timeoutMs, signal, explains: true }));
      // the renewal of a lease is a stream, whose items are wrapped
      const result = asObject(answer["result"] ?? answer);
      if (!isObject(result["header"])) throw notFrom("etcd 3", "endpoints");
      return result;
    };
    for (let index = current, left = endpoints.length, expired = 0; ; ) {
      const [member, hadToken] = [endpoints[index] as string, token !== undefined];
      try {
        if (name) token ??= asText((await post(member, "/auth/authenticate", { name, password }))["token"]);
        return await post(member, path, body, token);
      } catch (error) {
        token = undefined;
        // tokens expire; the status for that differs between releases
        if (isRefusal(error) && hadToken && expired++ === 0) continue;
        if (signal.aborted || isRefusal(error) || --left === 0) throw error;
        current = index = (index + 1) % endpoints.length;
      }
    }
  };
}
