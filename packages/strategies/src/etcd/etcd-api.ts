import { isIsthmusError } from "@isthmus/wire";
import { httpJson, urlAt } from "../http/http-client.ts";
import { notFrom } from "../http/pages.ts";
import { readTls } from "../http/tls-files.ts";
import { asObject, asText, isObject, type JsonObject } from "../json.ts";

/** The members of an etcd, and the credentials for them. */
export type EtcdAccess = Parameters<typeof readTls>[0] & {
  readonly endpoints: readonly string[];
  readonly username: string | undefined;
  readonly password: string | undefined;
  readonly timeout: number;
};

/** Sends a request; `path` starts after `/v3`. @throws IsthmusError as `httpJson` */
export type EtcdCall = (path: string, body: object, signal: AbortSignal) => Promise<JsonObject>;

/** The JSON gateway of etcd 3. It stays with a member until that fails. */
export function etcdApi(access: EtcdAccess): EtcdCall {
  const { endpoints, username: name, password, timeout: timeoutMs } = access;
  let current = 0;
  let token: string | undefined;

  const post = async (
    member: string,
    path: string,
    body: object,
    signal: AbortSignal,
    authorization?: string,
  ) => {
    const answer = asObject(
      await httpJson({
        ...{
          url: urlAt(member, `/v3${path}`),
          method: "POST",
          body: JSON.stringify(body),
          timeoutMs,
          signal,
        },
        ...{ headers: authorization === undefined ? {} : { authorization }, explains: true },
        ...(await readTls(access)),
      }),
    );
    // the renewal of a lease is a stream, whose items are wrapped
    const result = asObject(answer["result"] ?? answer);
    if (!isObject(result["header"])) throw notFrom("etcd 3", "endpoints");
    return result;
  };

  const ask = async (
    member: string,
    path: string,
    body: object,
    signal: AbortSignal,
  ): Promise<JsonObject> => {
    if (name === undefined) return post(member, path, body, signal);
    if (token !== undefined) {
      try {
        return await post(member, path, body, signal, token);
      } catch (error) {
        // tokens expire; the status for that differs between releases
        token = undefined;
        if (!isRefusal(error)) throw error;
      }
    }
    token = asText((await post(member, "/auth/authenticate", { name, password }, signal))["token"]);
    return post(member, path, body, signal, token);
  };

  return async (path, body, signal) => {
    const first = current;
    for (let tried = 0; ; tried++) {
      const index = (first + tried) % endpoints.length;
      try {
        const answer = await ask(endpoints[index] as string, path, body, signal);
        current = index;
        return answer;
      } catch (error) {
        if (signal.aborted || isRefusal(error) || tried === endpoints.length - 1) throw error;
      }
    }
  };
}

/** Whether every member would answer so. */
function isRefusal(error: unknown): boolean {
  return isIsthmusError(error) && [400, 401, 403].includes(Number(error.context["status"]));
}
