import { strategiesError } from "../errors.ts";
import { httpJson, urlAt } from "../http/http-client.ts";
import { eachPage, nextPage } from "../http/pages.ts";
import { asObject, asObjects, asText } from "../json.ts";
import { canonicalAddress } from "../node-names.ts";

export interface DropletOptions {
  readonly baseUrl: string;
  readonly token: string;
  readonly tagName: string | undefined;
  readonly name: string | undefined;
  /** Which address of a droplet is used. */
  readonly network: "private" | "public";
  readonly ipv6: boolean;
  /** The timeout for each page, in milliseconds. */
  readonly timeoutMs: number;
}

/** A running droplet. */
export interface Droplet {
  readonly name: string;
  /** Undefined if the droplet has no address on the chosen network. */
  readonly address: string | undefined;
}

/** The largest page size that the API allows. */
const PER_PAGE = 200;

/**
 * Lists all running droplets. This includes GPU droplets, which the API omits unless asked for them.
 * @throws IsthmusError the same errors as `httpJson`, and `HTTP_BODY_INVALID` if a response is not a list of
 * droplets
 */
export async function listDroplets(
  options: DropletOptions,
  signal: AbortSignal,
): Promise<readonly Droplet[]> {
  const { tagName, name } = options;
  // Key the droplets by ID, because a droplet may move to the next page between requests and be listed twice.
  const droplets = new Map<number, Droplet>();
  await addDroplets(droplets, options, { tag_name: tagName, name }, signal);
  // The API does not accept `type` and `tag_name` together, so `addDroplets` checks the tags of GPU droplets
  // itself.
  await addDroplets(droplets, options, { type: "gpus", name }, signal);
  return [...droplets.values()];
}

async function addDroplets(
  droplets: Map<number, Droplet>,
  options: DropletOptions,
  query: Readonly<Record<string, string | undefined>>,
  signal: AbortSignal,
): Promise<void> {
  const { baseUrl, token, tagName, timeoutMs } = options;
  const first = urlAt(baseUrl, "/v2/droplets", { per_page: String(PER_PAGE), ...query }).href;
  const headers = { authorization: `Bearer ${token}` };
  await eachPage("DigitalOcean", async (url = first) => {
    const { droplets: found, links } = asObject(await httpJson({ url, headers, timeoutMs, signal }));
    if (!Array.isArray(found)) throw invalid("it has no droplets");
    for (const droplet of found.map(asObject)) {
      const { id, name: own, status, networks, tags } = droplet;
      if (typeof id !== "number" || typeof own !== "string") throw invalid("a droplet has no id or name");
      const isTagged =
        Array.isArray(tags) && tags.some((tag) => String(tag).toLowerCase() === tagName?.toLowerCase());
      if (status !== "active" || (query["type"] !== undefined && tagName !== undefined && !isTagged))
        continue;
      const all = asObjects(asObject(networks)[options.ipv6 ? "v6" : "v4"]);
      const address = asText(all.find(({ type }) => type === options.network)?.["ip_address"]);
      droplets.set(id, { name: own, address: address && canonicalAddress(address) });
    }
    return nextPage(url, asText(asObject(asObject(links)["pages"])["next"]));
  });
}

function invalid(what: string): Error {
  const message = `DigitalOcean's answer is not a list of droplets: ${what}. Check base_url.`;
  return strategiesError("HTTP_BODY_INVALID", message);
}
