// Our URLs for ECS and Cloud Map must be those of AWS's own clients. No request is sent: both sides only work
// out the URL.
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ECSClient, ListTasksCommand } from "@aws-sdk/client-ecs";
import { DiscoverInstancesCommand, ServiceDiscoveryClient } from "@aws-sdk/client-servicediscovery";
import { afterAll, afterEach, beforeEach, expect, it, vi } from "vitest";
import { locateAws } from "../src/aws/json-api.ts";
import { CLOUD_MAP, ECS } from "../src/aws/services.ts";

const home = mkdtempSync(join(tmpdir(), "isthmus-aws-"));
writeFileSync(
  join(home, "config"),
  "[profile shop]\nregion = eu-west-1\n[profile own]\nregion = eu-west-1\nservices = own\n[services own]\necs =\n  endpoint_url = https://ecs.example\n",
);
const stub = (env: object) => {
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
};
beforeEach(() => {
  for (const name of Object.keys(process.env)) if (/^AWS_(?!SDK_JS_)/.test(name)) vi.stubEnv(name, undefined);
  stub({
    AWS_EC2_METADATA_DISABLED: "true",
    AWS_CONFIG_FILE: join(home, "config"),
    AWS_SHARED_CREDENTIALS_FILE: join(home, "credentials"),
  });
});
afterEach(() => vi.unstubAllEnvs());
afterAll(() => rmSync(home, { recursive: true }));

const ours = async (service) =>
  (await locateAws(service, { region: undefined, endpoint: undefined })).url.hostname;

/** The host that a client would send the command to. */
async function hostOf(Client, command): Promise<string> {
  const requestHandler = {
    handle: ({ hostname }) => Promise.reject(Object.assign(new Error(), { hostname })),
  };
  const credentials = { accessKeyId: "a", secretAccessKey: "b" };
  const error = await new Client({ requestHandler, credentials, maxAttempts: 1 })
    .send(command)
    .catch((e) => e);
  return error.hostname ?? Promise.reject(error);
}

const REGIONS = [
  "us-east-1",
  "ap-southeast-7",
  "cn-north-1",
  "us-gov-west-1",
  "eusc-de-east-1",
  "us-iso-east-1",
];
const SETTINGS = REGIONS.flatMap((AWS_REGION) =>
  ["false", "true"].flatMap((AWS_USE_FIPS_ENDPOINT) =>
    ["false", "true"].map((AWS_USE_DUALSTACK_ENDPOINT) => ({
      AWS_REGION,
      AWS_USE_FIPS_ENDPOINT,
      AWS_USE_DUALSTACK_ENDPOINT,
    })),
  ),
);

it.each([
  ...SETTINGS,
  { AWS_PROFILE: "shop" },
  { AWS_PROFILE: "own" },
  { AWS_REGION: "fips-us-east-1" },
  {
    AWS_REGION: "us-east-1",
    AWS_ENDPOINT_URL_ECS: "https://ecs.example",
    AWS_ENDPOINT_URL_EC2: "https://ec2.example",
  },
  {
    AWS_REGION: "us-east-1",
    AWS_ENDPOINT_URL: "https://all.example",
    AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: "true",
  },
])("uses the same hosts as the SDK with %j", async (env) => {
  stub(env);
  expect(await ours(ECS)).toBe(await hostOf(ECSClient, new ListTasksCommand({})));
  const discover = new DiscoverInstancesCommand({ NamespaceName: "a", ServiceName: "b" });
  expect(await ours(CLOUD_MAP)).toBe(await hostOf(ServiceDiscoveryClient, discover));
});

it("uses a configured URL for Cloud Map as it is written", async () => {
  stub({ AWS_DEFAULT_REGION: "us-east-1", AWS_ENDPOINT_URL_SERVICEDISCOVERY: "https://map.example" });
  expect(await ours(CLOUD_MAP)).toBe("map.example");
});
