/** @module @isthmus/strategies/gce */
import * as v from "valibot";
import { defineStrategy } from "../define-strategy.ts";
import { optionInvalid, strategiesError } from "../errors.ts";
import { httpJson, httpText, urlAt } from "../http/http-client.ts";
import { eachPage, notFrom } from "../http/pages.ts";
import { type Instance, instancesStrategy } from "../instances.ts";
import { asObject, asObjects, asText, type JsonObject } from "../json.ts";
import { ownBasename } from "../node-names.ts";
import type { OptionsInput, OptionsOf } from "../options.ts";
import { about, filePath, httpUrl, oneOf, pollingInterval, text, textMap } from "../schemas.ts";
import { requiredFile } from "../text-file.ts";

const OPTIONS = {
  labels: about(
    "Use only instances with all of these labels, such as `{ app: shop }`. You must set `labels` or `filter`.",
    v.optional(textMap, {}),
  ),
  filter: about(
    'A Compute Engine filter expression that uses `=`, `!=` or `:`, such as `name = "shop-*"`.',
    v.optional(text),
  ),
  project: about("The project ID. Default: this instance's project.", v.optional(text), {
    aliases: ["project_id"],
  }),
  zone: about("Use only instances in this zone. Default: all zones.", v.optional(text)),
  nodeBasename: ownBasename,
  host: about(
    "The host in node names: `ipv4` or `ipv6` for the instance's internal address, its `name`, or its `hostname`, which is `NAME.ZONE.c.PROJECT.internal` unless you have set another.",
    v.optional(oneOf(["ipv4", "ipv6", "name", "hostname"]), "ipv4"),
  ),
  tokenFile: about(
    "A file with an access token, which is read before every poll. Default: the token of this instance's service account.",
    v.optional(filePath),
  ),
  endpoint: about(
    "The URL of the Compute Engine API.",
    v.optional(httpUrl(), "https://compute.googleapis.com"),
  ),
  metadataEndpoint: about(
    "The metadata server, which supplies the default project and token. Default: `GCE_METADATA_HOST`, or `http://metadata.google.internal`.",
    v.optional(httpUrl()),
  ),
  // The default interval is long, because all nodes in a project share one API rate limit.
  pollingInterval: pollingInterval(10_000),
};

/**
 * A full instance record includes its startup script and SSH keys (up to 512 KiB), so we request only the
 * fields that we use.
 */
const INSTANCE_FIELDS = "name,zone,hostname,status,networkInterfaces(networkIP,ipv6Address)";
const ONE_ZONE_FIELDS = `kind,nextPageToken,warning/code,items(${INSTANCE_FIELDS})`;
const ALL_ZONES_FIELDS = `kind,nextPageToken,warning/code,unreachables,items/*/warning/code,items/*/instances(${INSTANCE_FIELDS})`;

/** Selects the Compute Engine instances that run the nodes. */
export type GceOptions = OptionsInput<typeof OPTIONS>;

/**
 * Discovers nodes on running Google Compute Engine instances that have the given labels, like libcluster_gce.
 */
export const gce = defineStrategy({
  name: "gce",
  options: OPTIONS,
  create(options) {
    const terms = Object.entries(options.labels).map(
      ([key, value]) => `labels.${key} = ${JSON.stringify(value)}`,
    );
    if (options.filter !== undefined) terms.push(options.filter);
    if (terms.length === 0)
      throw optionInvalid(
        "gce",
        "labels",
        "The gce strategy needs to know which instances run the nodes. Set labels or filter, for example labels: { app: shop }.",
      );
    const filter = terms.map((term) => `(${term})`).join(" ");
    let { project } = options;
    return instancesStrategy(options, filter, async (signal) => {
      project ??= (await httpText(metadata(options, "project/project-id", signal))).trim();
      const headers = { authorization: `Bearer ${await accessToken(options, signal)}` };
      const { zone, endpoint } = options;
      const scope = zone === undefined ? "aggregated" : `zones/${encodeURIComponent(zone)}`;
      const path = `/compute/v1/projects/${encodeURIComponent(project)}/${scope}/instances`;
      const fields = zone === undefined ? ALL_ZONES_FIELDS : ONE_ZONE_FIELDS;
      const instances: Instance[] = [];
      let partial = false;
      await eachPage("Compute Engine", async (pageToken) => {
        // Without returnPartialSuccess, the whole request fails if one zone is down.
        const url = urlAt(endpoint, path, { filter, fields, returnPartialSuccess: "true", pageToken });
        const page = asObject(await httpJson({ url, headers, signal, explains: true }));
        if (!String(page["kind"]).startsWith("compute#instance")) throw notFrom("Compute Engine", "endpoint");
        const zones = zone === undefined ? asObjects(Object.values(asObject(page["items"]))) : [];
        const listed =
          zone === undefined ? zones.flatMap((one) => asObjects(one["instances"])) : asObjects(page["items"]);
        for (const one of listed)
          if (one["status"] === "RUNNING")
            instances.push({ host: hostsOf(one, project as string)[options.host] });
        partial ||= asObjects(page["unreachables"]).length > 0 || [page, ...zones].some(isIncomplete);
        return asText(page["nextPageToken"]);
      });
      return { instances, partial };
    });
  },
});

function isIncomplete({ warning }: JsonObject): boolean {
  return ["UNREACHABLE", "PARTIAL_SUCCESS"].includes(String(asObject(warning)["code"]));
}

function hostsOf({ name, zone, hostname, networkInterfaces }: JsonObject, project: string) {
  const [first = {}] = asObjects(networkInterfaces);
  // In DNS, a domain-scoped project such as example.com:shop is written shop.example.com.
  const domain = `${String(zone).split("/").at(-1)}.c.${project.split(":").reverse().join(".")}.internal`;
  return {
    ipv4: asText(first["networkIP"]),
    ipv6: asText(first["ipv6Address"]),
    name: asText(name),
    hostname: asText(hostname) ?? `${name}.${domain}`,
  };
}

type Options = OptionsOf<typeof OPTIONS>;

function metadata({ metadataEndpoint }: Options, path: string, signal: AbortSignal) {
  const base = metadataEndpoint ?? `http://${process.env["GCE_METADATA_HOST"] || "metadata.google.internal"}`;
  const headers = { "metadata-flavor": "Google" };
  return { url: urlAt(base, `/computeMetadata/v1/${path}`), headers, timeoutMs: 5000, signal };
}

/**
 * Reads the access token from `token_file` or the metadata server. We do not cache the token, because the
 * metadata server already caches and renews it.
 */
async function accessToken(options: Options, signal: AbortSignal): Promise<string> {
  if (options.tokenFile !== undefined) {
    const written = (await requiredFile(options.tokenFile)).trim();
    if (written !== "") return written;
    throw strategiesError(
      "DISCOVERY_FAILED",
      `The file ${options.tokenFile} is empty. Write an access token to it.`,
    );
  }
  const answer = await httpJson(metadata(options, "instance/service-accounts/default/token", signal));
  const token = asText(asObject(answer)["access_token"]);
  if (token === undefined) throw notFrom("the metadata server", "metadata_endpoint");
  return token;
}
