import { loadOptional } from "@isthmus/wire";
import * as v from "valibot";
import { strategiesError } from "../errors.ts";
import { httpJson } from "../http/http-client.ts";
import { asObject, type JsonObject } from "../json.ts";
import { about, httpUrl, text } from "../schemas.ts";

/** The options of every API of AWS. */
export const AWS_OPTIONS = {
  region: about("Default: `AWS_REGION`, or `AWS_DEFAULT_REGION`.", v.optional(text)),
  endpoint: about(
    "Another URL of the API, such as a VPC endpoint. Default: `AWS_ENDPOINT_URL`, or that of the region.",
    v.optional(httpUrl()),
  ),
};

/** An API of AWS that speaks JSON. */
export interface AwsService {
  readonly strategy: string;
  /** Its name in signatures. */
  readonly name: string;
  /** The first part of its host name. */
  readonly host: string;
  /** What precedes an action in `X-Amz-Target`. */
  readonly target: string;
}

/** Calls an action. @throws IsthmusError `DISCOVERY_FAILED` without credentials, and as `httpJson` */
export type AwsCall = (action: string, input: object, signal: AbortSignal) => Promise<JsonObject>;

/**
 * Opens an API. The SDK for EC2 finds the credentials and signs, so that one package serves all strategies for AWS.
 * @throws IsthmusError `PEER_DEPENDENCY_MISSING`; `DISCOVERY_FAILED` without a region
 */
export async function awsApi(
  service: AwsService,
  options: { readonly region: string | undefined; readonly endpoint: string | undefined },
): Promise<AwsCall> {
  const { AWS_REGION, AWS_DEFAULT_REGION, AWS_ENDPOINT_URL } = process.env;
  const region = options.region || AWS_REGION || AWS_DEFAULT_REGION;
  if (!region || !/^[a-z0-9-]+$/.test(region)) {
    const message = `${service.strategy} has no valid region. Set region, or AWS_REGION.`;
    throw strategiesError("DISCOVERY_FAILED", message);
  }
  const domain = region.startsWith("cn-") ? "amazonaws.com.cn" : "amazonaws.com";
  const url = new URL(options.endpoint || AWS_ENDPOINT_URL || `https://${service.host}.${region}.${domain}`);
  const who = `The strategy ${service.strategy}`;
  const sdk = await loadOptional(who, "@aws-sdk/client-ec2", () => import("@aws-sdk/client-ec2"));
  const signer = await new sdk.EC2Client({ region }).config.signer();
  return async (action, input, signal) => {
    const request = {
      ...{ method: "POST", protocol: url.protocol, hostname: url.hostname, path: url.pathname },
      headers: {
        host: url.host,
        "content-type": "application/x-amz-json-1.1",
        "x-amz-target": `${service.target}.${action}`,
      },
      body: JSON.stringify(input),
    };
    const { headers } = await signer.sign(request, { signingService: service.name }).catch((cause: Error) => {
      const message = `${who} has no credentials of AWS: ${cause.message}. Give the task or instance a role.`;
      throw strategiesError("DISCOVERY_FAILED", message, { cause });
    });
    return asObject(
      await httpJson({ url, method: "POST", headers, body: request.body, signal, explains: true }),
    );
  };
}
