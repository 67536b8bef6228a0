/** @module @isthmus/strategies/cloud-map */
import * as v from "valibot";
import { AWS_OPTIONS, type AwsCall, awsApi } from "../aws/json-api.ts";
import { CLOUD_MAP } from "../aws/services.ts";
import { defineStrategy } from "../define-strategy.ts";
import { notFrom } from "../http/pages.ts";
import { instancesStrategy, usePort } from "../instances.ts";
import { asObject, asObjects, asText } from "../json.ts";
import { ownBasename } from "../node-names.ts";
import type { OptionsInput } from "../options.ts";
import { about, oneOf, pollingInterval, text, textMap } from "../schemas.ts";

const OPTIONS = {
  namespace: about("The namespace's `HttpName`, which is usually the same as its name.", text),
  service: about("The name of the service.", text, { aliases: ["service_name"] }),
  nodeBasename: { ...ownBasename, aliases: ["app_prefix"] },
  health: about(
    "Which instances to use: `healthy`, `all`, or `healthy_or_else_all`.",
    v.optional(oneOf(["healthy", "all", "healthy_or_else_all"]), "healthy_or_else_all"),
  ),
  attributes: about(
    "Use only instances with these attributes, such as `{ stage: live }`.",
    v.optional(textMap),
  ),
  ipFamily: about(
    "The address in node names: `ipv4` or `ipv6`.",
    v.optional(oneOf(["ipv4", "ipv6"]), "ipv4"),
  ),
  usePort,
  ...AWS_OPTIONS,
  pollingInterval: pollingInterval(10_000),
};

/** Selects the Cloud Map service whose instances run the nodes. */
export type CloudMapOptions = OptionsInput<typeof OPTIONS>;

/**
 * The maximum number of results that the API returns. The API has no paging, so if a service has more
 * instances, each request returns a random subset.
 */
const MAX_RESULTS = 1000;

/** Discovers nodes on the instances of an AWS Cloud Map service. */
export const cloudMap = defineStrategy({
  name: "cloud-map",
  options: OPTIONS,
  create(options) {
    const { namespace, service, health, attributes, ipFamily } = options;
    const question = {
      NamespaceName: namespace,
      ServiceName: service,
      HealthStatus: health.toUpperCase(),
      QueryParameters: attributes,
      MaxResults: MAX_RESULTS,
    };
    let call: AwsCall | undefined;
    return instancesStrategy(options, `${service}.${namespace}`, async (signal) => {
      call ??= await awsApi(CLOUD_MAP, options);
      const { Instances: found } = await call("DiscoverInstances", question, signal);
      if (!Array.isArray(found)) throw notFrom("Cloud Map", "endpoint");
      const instances = asObjects(found).map(({ Attributes }) => ({
        host: asText(asObject(Attributes)[`AWS_INSTANCE_${ipFamily.toUpperCase()}`]),
        port: asObject(Attributes)["AWS_INSTANCE_PORT"],
      }));
      return { instances, partial: found.length >= MAX_RESULTS };
    });
  },
});
