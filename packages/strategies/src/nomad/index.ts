/** @module @isthmus/strategies/nomad */
import * as v from "valibot";
import { defineStrategy } from "../define-strategy.ts";
import { notFrom } from "../http/pages.ts";
import { isHttps } from "../http/tls-files.ts";
import { instancesStrategy, usePort } from "../instances.ts";
import { asObjects, asText } from "../json.ts";
import { ownBasename } from "../node-names.ts";
import type { OptionsInput } from "../options.ts";
import { about, pollingInterval, text } from "../schemas.ts";
import { ACCESS_OPTIONS, addressOf, nomadApi } from "./access.ts";

const OPTIONS = {
  service: about('A service that has `provider = "nomad"`.', text, { aliases: ["service_name"] }),
  nodeBasename: ownBasename,
  filter: about('A Nomad filter expression, such as `"live" in Tags`.', v.optional(text)),
  usePort,
  ...ACCESS_OPTIONS,
  pollingInterval: pollingInterval(),
};

/** Selects the Nomad service whose instances run the nodes, and how to reach Nomad. */
export type NomadOptions = OptionsInput<typeof OPTIONS>;

/** The prefix of the service tag that gives an instance's node name or basename. */
const NODE_TAG = "node=";

/** Discovers nodes on the instances of a HashiCorp Nomad service. */
export const nomad = defineStrategy({
  name: "nomad",
  options: OPTIONS,
  unencrypted: (options) => (isHttps(addressOf(options)) ? undefined : "baseUrl"),
  create(options) {
    const { service, filter } = options;
    const get = nomadApi(options);
    return instancesStrategy(options, service, async (signal) => {
      const found = await get(`/v1/service/${encodeURIComponent(service)}`, filter, signal);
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
