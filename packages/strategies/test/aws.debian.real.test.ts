// Tests the ecs and cloud-map strategies against moto, an AWS emulator.
import { CreateSecurityGroupCommand, DescribeSubnetsCommand, EC2Client } from "@aws-sdk/client-ec2";
import { cloudMap } from "@isthmus/strategies/cloud-map";
import { ecs } from "@isthmus/strategies/ecs";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { type Moto, startMoto } from "../../../test/support/moto.ts";
import { awsApi } from "../src/aws/json-api.ts";
import { runStrategy } from "./support/run-strategy.ts";

let moto: Moto;
let aws: { region: string; endpoint: string };
beforeAll(async () => {
  vi.stubEnv("AWS_ACCESS_KEY_ID", "AKID");
  vi.stubEnv("AWS_SECRET_ACCESS_KEY", "s3cret");
  vi.stubEnv("AWS_EC2_METADATA_DISABLED", "true");
  moto = await startMoto();
  aws = { region: "eu-central-1", endpoint: moto.url };
});
afterAll(async () => {
  await moto.stop();
  vi.unstubAllEnvs();
});

async function administer(name: string, target: string) {
  const call = await awsApi({ strategy: "test", name, host: name, target }, aws);
  return async (action: string, input: object) =>
    JSON.parse(JSON.stringify(await call(action, input, new AbortController().signal)));
}

it("ecs finds the running tasks", async () => {
  const call = await administer("ecs", "AmazonEC2ContainerServiceV20141113");
  const ec2 = new EC2Client(aws);
  const { Subnets = [] } = await ec2.send(new DescribeSubnetsCommand({}));
  const { GroupId } = await ec2.send(new CreateSecurityGroupCommand({ GroupName: "a", Description: "a" }));
  ec2.destroy();
  // Otherwise moto moves a task one step closer to STOPPED each time it is described.
  await fetch(`${moto.url}/moto-api/state-manager/set-transition`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ model_name: "ecs::task", transition: { progression: "manual", times: 9999 } }),
  });
  await call("CreateCluster", { clusterName: "live" });
  const containerDefinitions = [{ name: "shop", image: "shop", memory: 128 }];
  await call("RegisterTaskDefinition", { family: "shop", networkMode: "awsvpc", containerDefinitions });
  const { tasks } = await call("RunTask", {
    cluster: "live",
    taskDefinition: "shop",
    launchType: "FARGATE",
    count: 2,
    networkConfiguration: {
      awsvpcConfiguration: { subnets: [Subnets[0]!.SubnetId], securityGroups: [GroupId] },
    },
  });
  const names = tasks.map(
    (task) => `me@${task.attachments[0].details.find(({ name }) => name === "privateIPv4Address").value}`,
  );
  const run = runStrategy(ecs({ ...aws, cluster: "live", service: ["shop"], pollingInterval: 100 }));
  await expect.poll(run.nodes).toEqual(names.toSorted());
  await call("StopTask", { cluster: "live", task: tasks[0].taskArn });
  await expect.poll(run.nodes).toEqual([names[1]]);
  const wrong = runStrategy(ecs({ ...aws, cluster: "none", service: ["shop"] }));
  await expect.poll(() => wrong.failure()?.message).toMatch(/ClusterNotFound/);
});

it("cloud-map finds more than the eight instances that DNS would return", async () => {
  const call = await administer("servicediscovery", "Route53AutoNaming_v20170314");
  await call("CreateHttpNamespace", { Name: "local" });
  const { Namespaces } = await call("ListNamespaces", {});
  const { Service } = await call("CreateService", { Name: "shop", NamespaceId: Namespaces[0].Id });
  for (let i = 1; i <= 12; i++) {
    const Attributes = { AWS_INSTANCE_IPV4: `10.0.0.${i}`, stage: i > 10 ? "test" : "live" };
    await call("RegisterInstance", { ServiceId: Service.Id, InstanceId: `i${i}`, Attributes });
  }
  const options = { ...aws, namespace: "local", service: "shop", pollingInterval: 100 };
  const run = runStrategy(cloudMap({ ...options, attributes: { stage: "live" } }));
  await expect.poll(run.nodes).toHaveLength(10);
  await call("DeregisterInstance", { ServiceId: Service.Id, InstanceId: "i1" });
  await expect.poll(run.nodes).not.toContain("me@10.0.0.1");
});
