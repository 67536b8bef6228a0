/** @module @isthmus/strategies/ecs */
import * as v from "valibot";
import { defineStrategy } from "../define-strategy.ts";
import { optionInvalid } from "../errors.ts";
import { instancesStrategy } from "../instances.ts";
import { asObjects, asText, type JsonObject } from "../json.ts";
import { ownBasename } from "../node-names.ts";
import type { OptionsInput } from "../options.ts";
import { about, oneOf, pollingInterval } from "../schemas.ts";
import { runningTasks, TASK_OPTIONS } from "./tasks.ts";

const OPTIONS = {
  ...TASK_OPTIONS,
  nodeBasename: { ...ownBasename, aliases: ["app_prefix"] },
  host: about(
    "The host in node names: `ipv4`, `ipv6`, or `hostname` for the private DNS name.",
    v.optional(oneOf(["ipv4", "ipv6", "hostname"]), "ipv4"),
  ),
  // The default interval is long, because all nodes in an AWS account share one API rate limit.
  pollingInterval: pollingInterval(10_000),
};

/** Selects the ECS services whose tasks run the nodes. */
export type EcsOptions = OptionsInput<typeof OPTIONS>;

/** Discovers nodes on the running tasks of Amazon ECS services, like libcluster_ecs. */
export const ecs = defineStrategy({
  name: "ecs",
  options: OPTIONS,
  create(options) {
    if (options.service?.length === 0)
      throw optionInvalid(
        "ecs",
        "service",
        "The ecs strategy's service option is an empty list. List at least one ECS service, or remove the option to use this task's own service.",
      );
    const tasks = runningTasks(options);
    let hasWarned = false;
    return instancesStrategy(
      options,
      options.service?.join(", ") ?? "this task's service",
      async (signal, logger) => {
        const all = (await tasks(signal, logger)).map(hostsOf);
        const skipped = all.filter(({ ipv4, ipv6 }) => !ipv4 && !ipv6).length;
        const hint =
          "These tasks have no IP address of their own. Run them in the awsvpc network mode, or use the cloud-map or ec2 strategy.";
        if (skipped > 0 && !hasWarned) logger.warn({ tasks: skipped, hint }, "tasks without awsvpc skipped");
        hasWarned = skipped > 0;
        return { instances: all.map((hosts) => ({ host: hosts[options.host] })) };
      },
    );
  },
});

/**
 * Extracts a task's addresses and DNS name. Only tasks in the `awsvpc` network mode have their own addresses.
 */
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
