import * as v from "valibot";
import { AWS_OPTIONS } from "../aws/json-api.ts";
import { defineStrategy } from "../define-strategy.ts";
import { optionInvalid } from "../errors.ts";
import { instancesStrategy } from "../instances.ts";
import { asObjects, asText, type JsonObject } from "../json.ts";
import { ownBasename } from "../node-names.ts";
import type { OptionsInput } from "../options.ts";
import { about, httpUrl, list, oneOf, pollingInterval, text } from "../schemas.ts";
import { runningTasks } from "./tasks.ts";

const OPTIONS = {
  cluster: about("Name or ARN of the cluster. Default: that of the own task.", v.optional(text), {
    aliases: ["ecs_clustername"],
  }),
  service: about(
    "The name of a service, or a list. `*` is a wildcard, for which all tasks of the cluster are listed. Default: that of the own task.",
    v.optional(list(text)),
    { aliases: ["service_name", "ecs_servicename"] },
  ),
  nodeBasename: { ...ownBasename, aliases: ["app_prefix"] },
  host: about(
    "The host in names: `ipv4`, `ipv6`, or `hostname` for the private DNS name.",
    v.optional(oneOf(["ipv4", "ipv6", "hostname"]), "ipv4"),
  ),
  ...AWS_OPTIONS,
  metadataEndpoint: about(
    "Where the own task is described. Default: `ECS_CONTAINER_METADATA_URI_V4`.",
    v.optional(httpUrl()),
  ),
  // all nodes of an account share its requests
  pollingInterval: pollingInterval(10_000),
};

/** Options of {@link ecs}. */
export type EcsOptions = OptionsInput<typeof OPTIONS>;

/** Nodes on the running tasks of services of Amazon ECS, as libcluster_ecs. */
export const ecs = defineStrategy({
  name: "ecs",
  options: OPTIONS,
  create(options) {
    if (options.service?.length === 0)
      throw optionInvalid("ecs", "service", "service of ecs is empty. Name a service.");
    const tasks = runningTasks(options);
    return instancesStrategy(options, options.service?.join(", ") ?? "the own service", async (signal) => ({
      instances: (await tasks(signal)).map((task) => ({ host: hostsOf(task)[options.host] })),
    }));
  },
});

/** Only a task with the network mode `awsvpc` has any. */
function hostsOf({ attachments, containers }: JsonObject) {
  const { details } = asObjects(attachments).find(({ type }) => type === "ElasticNetworkInterface") ?? {};
  const detail = (wanted: string) =>
    asText(asObjects(details).find(({ name }) => name === wanted)?.["value"]);
  const [first = {}] = asObjects(containers).flatMap(({ networkInterfaces }) => asObjects(networkInterfaces));
  return {
    ipv4: asText(first["privateIpv4Address"]) ?? detail("privateIPv4Address"),
    ipv6: asText(first["ipv6Address"]),
    hostname: detail("privateDnsName"),
  };
}
