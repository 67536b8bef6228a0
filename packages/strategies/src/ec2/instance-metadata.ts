import { strategiesError } from "../errors.ts";
import { type HttpAnswer, httpRequest } from "../http/http-client.ts";

/** Facts about our own EC2 instance. */
export interface InstanceMetadata {
  /**
   * @throws IsthmusError `DISCOVERY_FAILED` if the metadata service is unavailable, for example outside EC2
   */
  region(signal: AbortSignal): Promise<string>;
  /** @throws IsthmusError `DISCOVERY_FAILED` */
  instanceId(signal: AbortSignal): Promise<string>;
  /**
   * Returns the value of a tag. The result is undefined if the tag is missing, or if the instance does not
   * expose tags in its metadata. By default, instances do not.
   * @throws IsthmusError `DISCOVERY_FAILED`
   */
  tag(name: string, signal: AbortSignal): Promise<string | undefined>;
}

/** The metadata service is local to the instance, so a short timeout is enough. */
const TIMEOUT_MS = 2000;
const MAX_BYTES = 64 * 1024;
const TOKEN_SECONDS = 300;

/**
 * A client for the instance metadata service. It uses only IMDSv2, in which each request carries a token.
 * @param endpoint the service's base URL, normally "http://169.254.169.254"
 */
export function instanceMetadata(endpoint: string): InstanceMetadata {
  const ask = async (
    path: string,
    method: "GET" | "PUT",
    headers: Record<string, string>,
    signal: AbortSignal,
  ) => {
    const url = `${endpoint.replace(/\/$/, "")}/latest${path}`;
    try {
      return await httpRequest({ url, method, headers, timeoutMs: TIMEOUT_MS, maxBytes: MAX_BYTES, signal });
    } catch (cause) {
      if (signal.aborted) throw cause;
      const todo =
        "Check that this is an EC2 instance with IMDSv2. In a container, the instance's metadata hop limit must be at least 2";
      throw failed(`does not answer. ${todo}`, cause);
    }
  };
  const get = async (path: string, signal: AbortSignal): Promise<HttpAnswer> => {
    const ttl = { "x-aws-ec2-metadata-token-ttl-seconds": `${TOKEN_SECONDS}` };
    const token = await ask("/api/token", "PUT", ttl, signal);
    if (token.status !== 200) throw unexpected("/api/token", token);
    return ask(path, "GET", { "x-aws-ec2-metadata-token": token.body.trim() }, signal);
  };
  const text = async (path: string, signal: AbortSignal): Promise<string> => {
    const answer = await get(path, signal);
    if (answer.status === 200 && answer.body.trim() !== "") return answer.body.trim();
    throw unexpected(path, answer);
  };
  return {
    region: (signal) => text("/meta-data/placement/region", signal),
    instanceId: (signal) => text("/meta-data/instance-id", signal),
    async tag(name, signal) {
      const path = `/meta-data/tags/instance/${encodeURIComponent(name)}`;
      const answer = await get(path, signal);
      if (answer.status === 404) return undefined;
      if (answer.status === 200) return answer.body;
      throw unexpected(path, answer);
    },
  };
}

function unexpected(path: string, { status }: HttpAnswer): Error {
  return failed(`answered ${path} with status ${status}. Check the metadata options of the instance`);
}

function failed(what: string, cause?: unknown): Error {
  return strategiesError("DISCOVERY_FAILED", `The instance metadata service ${what}.`, { cause });
}
