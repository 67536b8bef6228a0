import { type AwsCall, awsApi } from "../aws/json-api.ts";
import { strategiesError } from "../errors.ts";
import { httpJson, urlAt } from "../http/http-client.ts";
import { eachPage, notFrom } from "../http/pages.ts";
import { asObject, asObjects, asText, type JsonObject } from "../json.ts";
import { matchesAny } from "../node-names.ts";

/** Which tasks to find. What is undefined is that of our own task. */
export interface TaskSearch {
  readonly cluster: string | undefined;
  readonly service: readonly string[] | undefined;
  readonly region: string | undefined;
  readonly endpoint: string | undefined;
  readonly metadataEndpoint: string | undefined;
}

const ECS = { strategy: "ecs", name: "ecs", host: "ecs", target: "AmazonEC2ContainerServiceV20141113" };
/** Tasks that one request can describe. */
const BATCH = 100;
/** While a task is activating, its containers run, and its load balancer may wait until it has a cluster. */
const RUNS = ["ACTIVATING", "RUNNING"];

/** Returns a function that finds the tasks that run, and should. It describes a task only until it runs. */
export function runningTasks(search: TaskSearch): (signal: AbortSignal) => Promise<JsonObject[]> {
  let place: Awaited<ReturnType<typeof locate>> | undefined;
  const running = new Map<unknown, JsonObject>();
  return async (signal) => {
    place ??= await locate(search, signal);
    const { call, cluster, services } = place;
    const hasPattern = services.some((name) => name.includes("*"));
    const listed = new Set<unknown>();
    for (const serviceName of hasPattern ? [undefined] : services)
      await eachPage("ECS", async (nextToken) => {
        const page = await call(
          "ListTasks",
          { cluster, serviceName, desiredStatus: "RUNNING", nextToken },
          signal,
        );
        if (!Array.isArray(page["taskArns"])) throw notFrom("ECS", "endpoint");
        for (const arn of page["taskArns"]) listed.add(arn);
        return asText(page["nextToken"]);
      });
    for (const arn of running.keys()) if (!listed.has(arn)) running.delete(arn);
    const unknown = [...listed].filter((arn) => !running.has(arn));
    while (unknown.length > 0) {
      // a new task can be among the failures, as MISSING, until a later round
      const { tasks } = await call("DescribeTasks", { cluster, tasks: unknown.splice(0, BATCH) }, signal);
      for (const task of asObjects(tasks))
        if (RUNS.includes(String(task["lastStatus"]))) running.set(task["taskArn"], task);
    }
    return [...running.values()].filter((task) => !hasPattern || matchesAny(serviceOf(task) ?? "", services));
  };
}

/** Completes a search by what our own task is. */
async function locate(
  search: TaskSearch,
  signal: AbortSignal,
): Promise<{ call: AwsCall; cluster: string; services: readonly string[] }> {
  const { cluster, service: services, endpoint } = search;
  if (cluster !== undefined && services !== undefined)
    return {
      call: await awsApi(ECS, { region: search.region ?? regionOf(cluster), endpoint }),
      cluster,
      services,
    };
  const metadata = search.metadataEndpoint ?? process.env["ECS_CONTAINER_METADATA_URI_V4"];
  if (!metadata) throw failed("This is no task of ECS: ECS_CONTAINER_METADATA_URI_V4 is not set.");
  const own = asObject(await httpJson({ url: urlAt(metadata, "/task"), timeoutMs: 2000, signal }));
  const [arn, ownCluster] = [asText(own["TaskARN"]), asText(own["Cluster"])];
  if (arn === undefined || ownCluster === undefined)
    throw notFrom("the task metadata of ECS", "metadata_endpoint");
  const call = await awsApi(ECS, { region: search.region ?? regionOf(arn), endpoint });
  if (services !== undefined) return { call, cluster: ownCluster, services };
  // not every platform has the service in the metadata
  const { tasks } = await call("DescribeTasks", { cluster: ownCluster, tasks: [arn] }, signal);
  const service = serviceOf(asObjects(tasks)[0] ?? {});
  if (service === undefined) throw failed(`ECS knows no service of the own task ${arn}.`);
  return { call, cluster: cluster ?? ownCluster, services: [service] };
}

function serviceOf({ group }: JsonObject): string | undefined {
  return /^service:(.+)/.exec(String(group))?.[1];
}

function regionOf(arn: string): string | undefined {
  return arn.split(":")[3];
}

function failed(what: string): Error {
  return strategiesError("DISCOVERY_FAILED", `${what} Set cluster and service.`);
}
