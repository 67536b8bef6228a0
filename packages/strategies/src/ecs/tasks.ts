import { isIsthmusError, type Logger } from "@isthmus/wire";
import * as v from "valibot";
import { AWS_OPTIONS, awsApi } from "../aws/json-api.ts";
import { ECS } from "../aws/services.ts";
import { strategiesError } from "../errors.ts";
import { httpJson, urlAt } from "../http/http-client.ts";
import { eachPage, notFrom } from "../http/pages.ts";
import { asObject, asObjects, asText, type JsonObject } from "../json.ts";
import { matchesAny } from "../node-names.ts";
import type { OptionsOf } from "../options.ts";
import { about, httpUrl, list, text } from "../schemas.ts";

/** The options that select the ECS tasks. */
export const TASK_OPTIONS = {
  cluster: about("The cluster's name or ARN. Default: this task's cluster.", v.optional(text), {
    aliases: ["ecs_clustername"],
  }),
  service: about(
    "One or more service names. The wildcard `*` makes each poll list every task in the ECS cluster. Default: this task's service.",
    v.optional(list(text)),
    { aliases: ["service_name", "ecs_servicename"] },
  ),
  ...AWS_OPTIONS,
  region: about(
    "The AWS region. Default: the region in the ARN of `cluster` or of this task, then `AWS_REGION`, then `AWS_DEFAULT_REGION`, then the AWS profile's region.",
    v.optional(text),
  ),
  metadataEndpoint: about(
    "The URL of the task metadata endpoint. Default: `ECS_CONTAINER_METADATA_URI_V4`.",
    v.optional(httpUrl()),
  ),
};
type TaskSearch = OptionsOf<typeof TASK_OPTIONS>;

/** How many tasks one request can describe. */
const BATCH = 100;
/**
 * The task states that count as running. ACTIVATING is included, because such a task's containers are already
 * running and its health check may be waiting for the cluster to form.
 */
const RUNNING_STATES = ["ACTIVATING", "RUNNING"];

/**
 * Returns a function that lists the running tasks, except those being stopped. Each running task's details
 * are cached.
 */
export function runningTasks(
  search: TaskSearch,
): (signal: AbortSignal, logger: Logger) => Promise<JsonObject[]> {
  let place: Awaited<ReturnType<typeof locate>> | undefined;
  const running = new Map<unknown, JsonObject>();
  let missing: readonly unknown[] = [];
  return async (signal, logger) => {
    place ??= await locate(search, signal);
    const { call, cluster, services } = place;
    const hasPattern = services.some((name) => name.includes("*"));
    const listed = new Set<unknown>();
    const wanted = hasPattern ? [undefined] : services;
    const notFound: unknown[] = [];
    for (const serviceName of wanted)
      await eachPage("ECS", async (nextToken) => {
        const question = { cluster, serviceName, desiredStatus: "RUNNING", nextToken };
        const page = await call("ListTasks", question, signal);
        if (!Array.isArray(page["taskArns"])) throw notFrom("ECS", "endpoint");
        for (const arn of page["taskArns"]) listed.add(arn);
        return asText(page["nextToken"]);
      }).catch((error: unknown) => {
        // A service that has not been created yet has no tasks. If none of the services exists, the options
        // are wrong.
        const isMissing =
          isIsthmusError(error) && String(error.context["body"]).includes("ServiceNotFoundException");
        if (!isMissing || notFound.push(serviceName) === wanted.length) throw error;
      });
    for (const service of notFound)
      if (!missing.includes(service)) logger.warn({ service }, "service not found");
    missing = notFound;
    for (const arn of running.keys()) if (!listed.has(arn)) running.delete(arn);
    const unknown = [...listed].filter((arn) => !running.has(arn));
    while (unknown.length > 0) {
      // ECS may report a new task as MISSING at first. The next poll then asks for that task again.
      const { tasks } = await call("DescribeTasks", { cluster, tasks: unknown.splice(0, BATCH) }, signal);
      for (const task of asObjects(tasks))
        if (RUNNING_STATES.includes(String(task["lastStatus"]))) running.set(task["taskArn"], task);
    }
    return [...running.values()].filter((task) => !hasPattern || matchesAny(serviceOf(task) ?? "", services));
  };
}

/**
 * Determines the cluster and services to search. If the options omit them, they come from our own task's
 * metadata.
 */
async function locate(search: TaskSearch, signal: AbortSignal) {
  const { cluster, service: services, region, endpoint } = search;
  const open = (arn: string) => awsApi(ECS, { region: region ?? arn.split(":")[3], endpoint });
  if (cluster !== undefined && services !== undefined)
    return { call: await open(cluster), cluster, services };
  const metadata = search.metadataEndpoint ?? process.env["ECS_CONTAINER_METADATA_URI_V4"];
  if (!metadata)
    throw failed("ECS_CONTAINER_METADATA_URI_V4 is not set, so this process is probably not in an ECS task.");
  const own = asObject(await httpJson({ url: urlAt(metadata, "/task"), timeoutMs: 2000, signal }));
  const [arn, ownCluster] = [asText(own["TaskARN"]), asText(own["Cluster"])];
  if (arn === undefined || ownCluster === undefined)
    throw notFrom("the ECS task metadata endpoint", "metadata_endpoint");
  const call = await open(arn);
  if (services !== undefined) return { call, cluster: ownCluster, services };
  // Ask the API which service our task belongs to, because some platforms omit the service from the task
  // metadata.
  const { tasks } = await call("DescribeTasks", { cluster: ownCluster, tasks: [arn] }, signal);
  const service = serviceOf(asObjects(tasks)[0] ?? {});
  if (service === undefined) throw failed(`This task (${arn}) does not belong to an ECS service.`);
  return { call, cluster: cluster ?? ownCluster, services: [service] };
}

function serviceOf({ group }: JsonObject): string | undefined {
  return /^service:(.+)/.exec(String(group))?.[1];
}

function failed(what: string): Error {
  return strategiesError(
    "DISCOVERY_FAILED",
    `${what} Set the ecs strategy's cluster and service options to say where the nodes run.`,
  );
}
