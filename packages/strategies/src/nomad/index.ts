import * as v from "valibot";
import { defineStrategy } from "../define-strategy.ts";
import { optionInvalid } from "../errors.ts";
import { httpJson, urlAt } from "../http/http-client.ts";
import { notFrom } from "../http/pages.ts";
import { readTls, TLS_OPTIONS } from "../http/tls-files.ts";
import { instancesStrategy, usePort } from "../instances.ts";
import { asObjects, asText } from "../json.ts";
import { ownBasename } from "../node-names.ts";
import type { OptionsInput } from "../options.ts";
import { about, parsed, pollingInterval, text } from "../schemas.ts";

const OPTIONS = {
  service: about('A service with `provider = "nomad"`.', text, { aliases: ["service_name"] }),
  nodeBasename: ownBasename,
  namespace: about("Default: `NOMAD_NAMESPACE`, or `default`.", v.optional(text)),
  filter: about('An expression: `"live" in Tags`.', v.optional(text)),
  usePort,
  baseUrl: about(
    "An agent, or in a task `unix:///secrets/api.sock`. Default: `NOMAD_ADDR`, or `http://127.0.0.1:4646`.",
    v.optional(text),
    { aliases: ["nomad_server_url"] },
  ),
  // the strategy for libcluster has an empty one by default
  token: about(
    "Needs `read-job`. Default: `NOMAD_TOKEN`.",
    v.optional(parsed("text", (value) => (typeof value === "string" ? value : undefined))),
    { secret: true },
  ),
  ...TLS_OPTIONS,
  pollingInterval: pollingInterval(),
};

/** Options of {@link nomad}. */
export type NomadOptions = OptionsInput<typeof OPTIONS>;

/** The tag of an instance that has the name of its node, or its basename. */
const NODE_TAG = "node=";

/** Nodes on the instances of a service in HashiCorp Nomad. */
export const nomad = defineStrategy({
  name: "nomad",
  options: OPTIONS,
  create(options) {
    const { NOMAD_ADDR, NOMAD_NAMESPACE, NOMAD_TOKEN } = process.env;
    const { service, filter, namespace = NOMAD_NAMESPACE || undefined } = options;
    const address = options.baseUrl ?? (NOMAD_ADDR || "http://127.0.0.1:4646");
    const socketPath = /^unix:\/\/(\/.+)/.exec(address)?.[1];
    if (socketPath === undefined && !(/^https?:\/\//.test(address) && URL.canParse(address))) {
      const message = "base_url (or NOMAD_ADDR) is no URL of Nomad. Write it as http://127.0.0.1:4646.";
      throw optionInvalid("nomad", "base_url", message);
    }
    const base = socketPath === undefined ? address : "http://localhost";
    const url = urlAt(base, `/v1/service/${encodeURIComponent(service)}`, { namespace, filter });
    const token = options.token || NOMAD_TOKEN;
    const headers = token ? { authorization: `Bearer ${token}` } : {};
    return instancesStrategy(options, service, async (signal) => {
      const found = await httpJson({
        url,
        socketPath,
        headers,
        signal,
        explains: true,
        ...(await readTls(options)),
      });
      if (found !== null && !Array.isArray(found)) throw notFrom("Nomad", "base_url");
      const instances = asObjects(found).map(({ Address, Port, Tags }) => {
        const tag = [Tags]
          .flat()
          .map(String)
          .find((one) => one.startsWith(NODE_TAG));
        return { host: asText(Address), port: Port, node: tag?.slice(NODE_TAG.length) };
      });
      return { instances };
    });
  },
});
