/** @module @isthmus/strategies/digitalocean */
import * as v from "valibot";
import { defineStrategy } from "../define-strategy.ts";
import { optionInvalid } from "../errors.ts";
import { BASENAME, basenames, nodeName, nodeNames } from "../node-names.ts";
import type { OptionsInput } from "../options.ts";
import { pollingStrategy } from "../polling-strategy.ts";
import {
  about,
  accepted,
  flag,
  httpUrl,
  milliseconds,
  oneOf,
  parsed,
  pollingInterval,
  port,
  text,
  whole,
} from "../schemas.ts";
import { listDroplets } from "./droplet-api.ts";
import { type HealthCheck, HealthChecks } from "./health.ts";

const OPTIONS = {
  token: about("An API token with the scope `droplet:read`, and with `tag:read` for `tag_name`.", text, {
    secret: true,
  }),
  tagName: about("Use only droplets with this tag.", v.optional(text)),
  name: about("Use only droplets with this name.", v.optional(text)),
  network: about(
    "The address in node names: `private` or `public`. Default: `private`, or `public` with `ipv6`.",
    v.optional(oneOf(["private", "public"])),
  ),
  ipv6: about("Whether to use the IPv6 address, which is always public.", v.optional(flag, false)),
  nodeBasename: about(`${BASENAME} Default: the droplet's name.`, v.optional(basenames)),
  healthCheck: about(
    "Use only droplets that accept a TCP connection, as in `{ port: 4369, timeout: 500, failures: 3 }`.",
    v.optional(
      parsed<HealthCheck>("a map with the key port, and optionally timeout and failures", readHealthCheck),
    ),
  ),
  // DigitalOcean allows 5,000 requests per hour, and each poll makes two requests. At the default interval,
  // 40 nodes can all poll without exceeding that limit.
  pollingInterval: pollingInterval(60_000, 100),
  baseUrl: about("The URL of the DigitalOcean API.", v.optional(httpUrl(), "https://api.digitalocean.com")),
  timeout: about(
    "How long to wait for each page, in milliseconds.",
    v.optional(milliseconds(1, 30_000), 10_000),
  ),
};

/** Selects the droplets that run the nodes. */
export type DigitaloceanOptions = OptionsInput<typeof OPTIONS>;

/** The timeout for one poll. It is generous, because a poll may fetch several pages. */
const ROUND_TIMEOUT_MS = 60_000;

/** Discovers nodes on DigitalOcean droplets, like libcluster_droplet's `Cluster.Strategy.Droplet`. */
export const digitalocean = defineStrategy({
  name: "digitalocean",
  options: OPTIONS,
  create(options) {
    const { tagName, name, nodeBasename, pollingInterval: intervalMs, timeout: timeoutMs } = options;
    if (tagName !== undefined && name !== undefined) {
      throw optionInvalid(
        "digitalocean",
        "name",
        "The digitalocean strategy cannot use both tag_name and name. Remove one of them.",
      );
    }
    const { ipv6, network = ipv6 ? "public" : "private" } = options;
    if (ipv6 && network === "private") {
      throw optionInvalid(
        "digitalocean",
        "network",
        "A droplet has no private IPv6 address. Remove ipv6, or set network to public.",
      );
    }
    if (nodeBasename !== undefined) nodeName(nodeBasename, "127.0.0.1");
    return pollingStrategy(({ compat, logger }) => {
      const { healthCheck } = options;
      const checks = healthCheck && new HealthChecks({ ...healthCheck, ...(compat && { failures: 1 }) });
      return {
        intervalMs,
        timeoutMs: ROUND_TIMEOUT_MS,
        wanted: tagName ?? name ?? "all droplets",
        async discover(signal) {
          const running = await listDroplets({ ...options, network, timeoutMs }, signal);
          const droplets = (await checks?.healthy(running, signal)) ?? running;
          const nodes = droplets.flatMap(({ name: droplet, address }) => {
            if (address !== undefined) return nodeNames(nodeBasename ?? droplet, [address], logger);
            logger.debug({ droplet }, "droplet without address skipped");
            return [];
          });
          return { nodes: [...new Set(nodes)], instances: running.length };
        },
      };
    });
  },
});

/**
 * Parses `health_check`. It also accepts libcluster_droplet's form, which is a list of `tcp` followed by the
 * options.
 */
function readHealthCheck(value: unknown): HealthCheck | undefined {
  const isList = Array.isArray(value) && /^:?tcp$/.test(String(value[0]));
  const given: unknown = isList ? Object.assign({}, ...value.slice(1)) : value;
  const keys = {
    port,
    timeout: v.optional(milliseconds(1, 30_000), 500),
    failures: v.optional(whole(1, 100), 3),
  };
  return accepted(v.strictObject(keys), given);
}
