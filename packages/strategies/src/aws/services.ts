import type { AwsService } from "./json-api.ts";

export const ECS: AwsService = {
  strategy: "ecs",
  id: "ECS",
  name: "ecs",
  host: "ecs",
  target: "AmazonEC2ContainerServiceV20141113",
};

/**
 * AWS Cloud Map. Its `DiscoverInstances` action is served by separate hosts, whose names start with `data-`.
 */
export const CLOUD_MAP: AwsService = {
  strategy: "cloud-map",
  id: "ServiceDiscovery",
  name: "servicediscovery",
  host: "data-servicediscovery",
  target: "Route53AutoNaming_v20170314",
};
