import { isNodeName } from "@isthmus/wire";
import * as v from "valibot";
import { defineStrategy } from "../define-strategy.ts";
import { optionInvalid } from "../errors.ts";
import { TLS_OPTIONS } from "../http/tls-files.ts";
import { asObjects } from "../json.ts";
import { MergedNodes } from "../merged-nodes.ts";
import type { OptionsInput } from "../options.ts";
import { type Polling, startPolling } from "../polling-strategy.ts";
import { about, flag, httpUrl, list, milliseconds, pollingInterval, text } from "../schemas.ts";
import type { StrategyContext } from "../strategy.ts";
import { type EtcdCall, etcdApi } from "./etcd-api.ts";

const OPTIONS = {
  prefix: about("The folder of the cluster's keys, such as `/shop/nodes`. Each value is a node name.", text, {
    aliases: ["directory"],
  }),
  endpoints: about(
    "URLs of the members. When one fails, the next is asked.",
    v.optional(list(httpUrl()), ["http://127.0.0.1:2379"]),
    { aliases: ["etcd_nodes"] },
  ),
  announce: about("`false`: only reads, and writes no key for the own node.", v.optional(flag, true)),
  ttl: about(
    "Milliseconds for which the key outlives a node that crashed.",
    v.optional(milliseconds(2000), 15_000),
  ),
  username: about("A user who may read and write the keys.", v.optional(text)),
  password: about("The password of this user.", v.optional(text), { secret: true }),
  ...TLS_OPTIONS,
  timeout: about("Milliseconds for the answer of one member.", v.optional(milliseconds(), 3000)),
  pollingInterval: pollingInterval(),
};

/** Options of {@link etcd}. */
export type EtcdOptions = OptionsInput<typeof OPTIONS>;

const base64 = (value: string): string => Buffer.from(value).toString("base64");
const ROUND_TIMEOUT_MS = 60_000;
const REVOKE_MS = 2000;

/** Nodes that keep their names in etcd 3, each under a lease. */
export const etcd = defineStrategy({
  name: "etcd",
  options: OPTIONS,
  create(options) {
    const { endpoints, username, password, announce, ttl, pollingInterval: intervalMs } = options;
    if (endpoints.length === 0)
      throw optionInvalid("etcd", "endpoints", "endpoints of etcd is empty. Name a member.");
    if ((username === undefined) !== (password === undefined))
      throw optionInvalid("etcd", "username", "etcd has only one of username and password. Set both.");
    // with the slash, so that /shop does not have the nodes of /shop2; 0 is the character after it
    const folder = options.prefix.replace(/\/$/, "");
    const range = { key: base64(`${folder}/`), range_end: base64(`${folder}0`) };
    const call = etcdApi(options);
    let reading: Polling | undefined;
    let own: OwnKey | undefined;
    return {
      start(context) {
        const merged = new MergedNodes(context);
        if (announce && context.passive !== true)
          own = keepKey(merged.add([]).context, call, `${folder}/${context.self}`, ttl);
        reading = startPolling(merged.add().context, {
          intervalMs,
          timeoutMs: ROUND_TIMEOUT_MS,
          async discover(signal) {
            const { kvs } = await call("/kv/range", range, signal);
            const values = asObjects(kvs).map(({ value = "" }) =>
              Buffer.from(String(value), "base64").toString().trim(),
            );
            own?.listed(values.includes(context.self));
            return { nodes: values.filter(isNodeName) };
          },
        });
      },
      refresh: () => reading?.refresh(),
      drain: () => void own?.remove(),
      async stop() {
        await Promise.all([reading?.stop(), own?.remove()]);
      },
    };
  },
});

interface OwnKey {
  /** Whether the last list had it. If not, it is written again. */
  listed(isThere: boolean): void;
  remove(): Promise<void>;
}

/** Writes our name under a lease, renews that three times in each TTL, and takes a new one when it has expired. */
function keepKey(context: StrategyContext, call: EtcdCall, key: string, ttlMs: number): OwnKey {
  let lease: unknown;
  let isWritten = false;
  const polling = startPolling(context, {
    intervalMs: Math.ceil(ttlMs / 3),
    timeoutMs: ROUND_TIMEOUT_MS,
    async discover(signal) {
      if (
        lease === undefined ||
        !(Number((await call("/lease/keepalive", { ID: lease }, signal))["TTL"]) > 0)
      ) {
        isWritten = false;
        lease = (await call("/lease/grant", { TTL: Math.ceil(ttlMs / 1000) }, signal))["ID"];
      }
      if (!isWritten) await call("/kv/put", { key: base64(key), value: base64(context.self), lease }, signal);
      isWritten = true;
      return { nodes: [] };
    },
  });
  const remove = async (): Promise<void> => {
    await polling.stop();
    if (lease === undefined) return;
    // the older of the two paths, which every release has
    await call("/kv/lease/revoke", { ID: lease }, AbortSignal.timeout(REVOKE_MS)).catch((err: unknown) =>
      context.logger.warn({ err, key }, "deregistration failed"),
    );
  };
  let removed: Promise<void> | undefined;
  return {
    listed(isThere) {
      isWritten &&= isThere;
    },
    remove() {
      removed ??= remove();
      return removed;
    },
  };
}
